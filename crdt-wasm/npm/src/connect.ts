/** Connections for documents. */
export { broadcast } from "./document/broadcast.js";
export { dataChannel, type DataChannelLike } from "./connect/datachannel.js";
export { messagePort, type MessagePortLike } from "./connect/messageport.js";
export type { Hub, HubHost, HubStatus, Port } from "./document/port.js";
export { webSocket, type WebSocketLike, type WebSocketOptions } from "./connect/websocket.js";
