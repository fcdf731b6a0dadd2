/** The compiled part as text, made by the build: what {@link unpack} takes. */
declare const packed: readonly [unpacker: string, length: number, text: string];
export default packed;
