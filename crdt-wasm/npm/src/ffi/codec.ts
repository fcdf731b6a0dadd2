import { type Bytes, isBytes } from "../base/bytes.js";
import { CrdtError } from "../base/errors.js";
import { keepUnwrapped } from "../base/foreign.js";
import { disposable } from "../base/host.js";
import { checkTotal, currentInstance, ok, ownBytesOf, seam } from "./wasm.js";

/** The number of a codec, and in which instance. */
interface Held {
  readonly codec: number;
  readonly instance: number;
}

function free({ codec, instance }: Held): void {
  if (instance === currentInstance()) seam.codec_close(codec);
}

// Some engines at the edge have none.
const dropped = typeof FinalizationRegistry === "undefined" ? undefined : new FinalizationRegistry(free);

/** One end of a connection that carries packed deltas. Made by {@link createDeltaCodec}. */
export class DeltaCodec {
  #held: Held | undefined;

  /** @internal */
  constructor() {
    this.#held = { codec: ok(seam.codec_open()), instance: currentInstance() };
    dropped?.register(this, this.#held, this);
  }

  /** The message to send for the bytes of `onDelta`. Other bytes, such as those of `deltaSince`, pass through unchecked. */
  pack(bytes: Uint8Array): Bytes {
    return ownBytesOf(this.#run(bytes, 0));
  }

  /**
   * The bytes that the other end has packed.
   * @throws `BAD_BYTES` if a packed message is damaged, or is not the next one of that end. The codec stays as it was.
   */
  unpack(message: Uint8Array): Bytes {
    const answer = this.#run(message, 1);
    if (answer[0] === 0) return answer.slice(1);
    throw new CrdtError("BAD_BYTES", "a packed delta is damaged, out of order, or from another codec: after a loss, both ends need a new codec");
  }

  /** Frees its memory. After that, `pack` and `unpack` throw `DISPOSED`. */
  dispose(): void {
    if (this.#held) free(this.#held);
    this.#held = undefined;
    dropped?.unregister(this);
  }

  declare readonly [Symbol.dispose]: () => void;

  #run(bytes: Uint8Array, unpacks: number): Bytes {
    const held = this.#held;
    if (!held) throw new CrdtError("DISPOSED", "the codec was disposed");
    if (held.instance !== currentInstance()) throw new CrdtError("POISONED", "crdt-wasm crashed: both ends need a new codec");
    if (!isBytes(bytes)) throw new CrdtError("BAD_BYTES", "expected a Uint8Array: wrap an ArrayBuffer in one");
    checkTotal(bytes.length);
    return seam.codec_run(held.codec, bytes, unpacks);
  }
}

keepUnwrapped(DeltaCodec.prototype, "DeltaCodec");
disposable(DeltaCodec.prototype, DeltaCodec.prototype.dispose);

/**
 * Creates a codec that compresses the deltas on a connection of your own, as links do: each message omits what earlier ones contained.
 *
 * ```ts
 * const codec = createDeltaCodec();
 * socket.binaryType = "arraybuffer";
 * doc.onDelta((bytes) => socket.send(codec.pack(bytes)));
 * socket.onmessage = ({ data }) => doc.merge(codec.unpack(new Uint8Array(data)));
 * ```
 * Each end takes one codec, and a new one for each new connection. The other end must unpack all that this one packs, in order. So
 * a server unpacks a delta before it stores it or passes it on. In Rust, `crdt_sync::sans_io::DeltaCodec` does the same.
 */
export function createDeltaCodec(): DeltaCodec {
  return new DeltaCodec();
}
