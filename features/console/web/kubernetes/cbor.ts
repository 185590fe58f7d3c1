// Decodes the CBOR (RFC 8949) in which the API server can store custom resources. Kubernetes
// encodes strings as byte strings, and marks real bytes with the tag for base64.

import { exactText } from "../lib/bytes";
import { base64, startsWith } from "../values/bytes";
import {
  Budget,
  DecodeError,
  type Entry,
  NumberLiteral,
  sortedByKey,
  type Tree,
} from "../values/tree";

const SELF_DESCRIBED_PREFIX = "\xd9\xd9\xf7";
const SELF_DESCRIBED_TAG = 55799n;
const BASE64_TAG = 22n;

// The major types.
const UNSIGNED = 0;
const NEGATIVE = 1;
const BYTES = 2;
const TEXT = 3;
const ARRAY = 4;
const MAP = 5;
const TAG = 6;

// The low five bits of an item's first byte.
const FALSE = 20;
const TRUE = 21;
const NULL = 22;
const ONE_BYTE = 24;
const HALF = 25;
const SINGLE = 26;
const DOUBLE = 27;
const INDEFINITE = 31;

const BREAK = 0xff;

function damaged(): DecodeError {
  return new DecodeError("its CBOR encoding is damaged or not that of Kubernetes");
}

function halfToNumber(bits: number): number {
  const exponent = (bits >> 10) & 0x1f;
  const fraction = bits & 0x3ff;
  if (exponent === 0x1f) return NaN;
  const magnitude = exponent === 0 ? fraction * 2 ** -24 : (fraction + 1024) * 2 ** (exponent - 25);
  return bits & 0x8000 ? -magnitude : magnitude;
}

class Decoder {
  private position = 0;

  constructor(
    private readonly bytes: Uint8Array,
    private readonly budget: Budget,
  ) {}

  document(depth: number): Tree {
    const tree = this.item(depth);
    if (this.position !== this.bytes.length) throw damaged();
    return tree;
  }

  private item(depth: number): Tree {
    this.budget.spend(depth);
    const { major, info } = this.head();
    switch (major) {
      case UNSIGNED:
        return new NumberLiteral(String(this.argument(info)));
      case NEGATIVE:
        return new NumberLiteral(String(-1n - this.argument(info)));
      case BYTES:
      case TEXT:
        return this.string(info, depth);
      case ARRAY:
        return this.sequence(info, () => this.item(depth + 1));
      case MAP:
        return sortedByKey(this.sequence(info, () => this.entry(depth + 1)));
      case TAG:
        return this.tagged(this.argument(info), depth);
      default:
        return this.simple(info);
    }
  }

  private head(): { major: number; info: number } {
    const byte = this.bytes[this.position++];
    if (byte === undefined) throw damaged();
    return { major: byte >> 5, info: byte & 0x1f };
  }

  private argument(info: number): bigint {
    if (info < ONE_BYTE) return BigInt(info);
    if (info > DOUBLE) throw damaged();
    const bytes = this.take(1 << (info - ONE_BYTE));
    return bytes.reduce((value, byte) => (value << 8n) | BigInt(byte), 0n);
  }

  private take(length: number): Uint8Array {
    if (length > this.bytes.length - this.position) throw damaged();
    this.position += length;
    return this.bytes.subarray(this.position - length, this.position);
  }

  private sequence<T>(info: number, next: () => T): T[] {
    const items: T[] = [];
    if (info === INDEFINITE) {
      while (this.bytes[this.position] !== BREAK) items.push(next());
      this.position++;
    } else {
      for (let count = Number(this.argument(info)); count > 0; count--) items.push(next());
    }
    return items;
  }

  private string(info: number, depth: number): string {
    if (info === INDEFINITE) return this.sequence(info, () => this.stringItem(depth + 1)).join("");
    const bytes = this.take(Number(this.argument(info)));
    return exactText(bytes) ?? `base64:${base64(bytes)}`;
  }

  private stringItem(depth: number): string {
    const item = this.item(depth);
    if (typeof item !== "string") throw damaged();
    return item;
  }

  private entry(depth: number): Entry {
    return [this.stringItem(depth), this.item(depth)];
  }

  private tagged(tag: bigint, depth: number): Tree {
    if (tag === SELF_DESCRIBED_TAG) return this.item(depth + 1);
    const { major, info } = this.head();
    if (tag !== BASE64_TAG || major !== BYTES) throw damaged();
    return base64(this.take(Number(this.argument(info))));
  }

  private simple(info: number): Tree {
    if (info === FALSE || info === TRUE) return info === TRUE;
    if (info === NULL) return null;
    const value = this.float(info);
    if (!Number.isFinite(value)) throw damaged();
    return new NumberLiteral(String(value));
  }

  private float(info: number): number {
    if (info === HALF) return halfToNumber(Number(this.argument(info)));
    if (info !== SINGLE && info !== DOUBLE) throw damaged();
    const bytes = this.take(info === SINGLE ? 4 : 8);
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.length);
    return info === SINGLE ? view.getFloat32(0) : view.getFloat64(0);
  }
}

export function isCbor(bytes: Uint8Array): boolean {
  return startsWith(bytes, SELF_DESCRIBED_PREFIX);
}

/** Sorts keys as the API server does in JSON. Throws a DecodeError on failure. */
export function decodeCbor(bytes: Uint8Array, budget = new Budget(), depth = 0): Tree {
  return new Decoder(bytes, budget).document(depth);
}
