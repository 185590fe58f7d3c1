// Reads the protobuf wire format. Damaged input causes a DecodeError.

import { type Budget, DecodeError } from "../values/tree";

/** The unsigned value of a varint or a fixed-width field, or the bytes of a delimited field. */
export type WireValue = bigint | Uint8Array;

/** The occurrences of each field number, in the order of the input. */
export type WireFields = Map<number, WireValue[]>;

const VARINT = 0;
const FIXED64 = 1;
const DELIMITED = 2;
const FIXED32 = 5;
const MAX_FIELD_NUMBER = 2 ** 29 - 1;

function damaged(): DecodeError {
  return new DecodeError("its protobuf encoding is damaged");
}

class Reader {
  private position = 0;

  constructor(private readonly bytes: Uint8Array) {}

  get done(): boolean {
    return this.position === this.bytes.length;
  }

  varint(): bigint {
    let value = 0n;
    for (let shift = 0n; shift < 64n; shift += 7n) {
      const byte = this.bytes[this.position++];
      if (byte === undefined) break;
      value |= BigInt(byte & 0x7f) << shift;
      if (byte < 0x80) return BigInt.asUintN(64, value);
    }
    throw damaged();
  }

  value(wireType: number): WireValue {
    if (wireType === VARINT) return this.varint();
    if (wireType === DELIMITED) return this.take(Number(this.varint()));
    if (wireType !== FIXED64 && wireType !== FIXED32) throw damaged();
    const bytes = this.take(wireType === FIXED64 ? 8 : 4);
    return bytes.reduceRight((value, byte) => (value << 8n) | BigInt(byte), 0n);
  }

  private take(length: number): Uint8Array {
    if (length > this.bytes.length - this.position) throw damaged();
    this.position += length;
    return this.bytes.subarray(this.position - length, this.position);
  }
}

/** Reads a message. As protobuf specifies, several occurrences of the message are merged. */
export function readFields(parts: readonly WireValue[], budget: Budget, depth: number): WireFields {
  const fields: WireFields = new Map();
  for (const part of parts) {
    const reader = new Reader(asBytes(part));
    while (!reader.done) {
      budget.spend(depth);
      const tag = Number(reader.varint());
      const number = Math.floor(tag / 8);
      if (number === 0 || number > MAX_FIELD_NUMBER) throw damaged();
      const values = fields.get(number) ?? [];
      values.push(reader.value(tag % 8));
      fields.set(number, values);
    }
  }
  return fields;
}

/** Returns the elements of a repeated integer field, which may be packed. */
export function unpack(values: readonly WireValue[], budget: Budget, depth: number): bigint[] {
  return values.flatMap((value) => {
    if (typeof value === "bigint") return [value];
    const integers: bigint[] = [];
    for (const reader = new Reader(value); !reader.done; integers.push(reader.varint())) {
      budget.spend(depth);
    }
    return integers;
  });
}

function asBytes(value: WireValue): Uint8Array {
  if (typeof value === "bigint") throw damaged();
  return value;
}

/** Returns the effective value of a singular delimited field, which is empty by default. */
export function lastBytes(values: readonly WireValue[] = []): Uint8Array {
  return asBytes(values[values.length - 1] ?? new Uint8Array());
}

/** Returns the effective value of a singular numeric field, which is zero by default. */
export function lastInteger(values: readonly WireValue[] = []): bigint {
  const value = values[values.length - 1] ?? 0n;
  if (typeof value !== "bigint") throw damaged();
  return value;
}
