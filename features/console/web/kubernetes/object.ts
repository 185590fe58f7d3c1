// Decodes a Kubernetes object from protobuf into the JSON that the API server returns for the
// stored version. The API server also sets metadata.resourceVersion, which is the key's revision
// and is not stored, and it applies the defaults that were introduced after the object was written.

import { base64, lenientText } from "../values/bytes";
import { Budget, type Entry, Mapping, NumberLiteral, sortedByKey, type Tree } from "../values/tree";
import { CUSTOM_JSON } from "./custom_json";
import { type Envelope, isValidType, type ObjectType } from "./envelope";
import { type Field, INLINE, ITEMS, type Schema } from "./schema";
import { unknownFields } from "./unknown_fields";
import { lastBytes, lastInteger, readFields, unpack, type WireValue } from "./wire";

const INTEGER_TYPES = ["bool", "int32", "int64"];

function double(bits: bigint): Tree {
  const view = new DataView(new ArrayBuffer(8));
  view.setBigUint64(0, bits);
  const value = view.getFloat64(0);
  return Number.isFinite(value) ? new NumberLiteral(String(value)) : String(value);
}

function isZeroScalar(tree: Tree): boolean {
  return tree === "" || tree === false || (tree instanceof NumberLiteral && tree.text === "0");
}

function isZero(tree: Tree): boolean {
  if (tree instanceof Mapping) return tree.entries.every(([, value]) => isZero(value));
  return tree === null || isZeroScalar(tree);
}

/** Returns whether JSON omits a field that is present in protobuf. */
function isOmitted([, , type, omit]: Field, value: Tree): boolean {
  if (omit === "never" || !/^\w/.test(type)) return false;
  if (omit === "zero") return isZero(value);
  return !type.includes(".") && isZeroScalar(value); // omitempty never omits a struct.
}

/**
 * Returns whether JSON shows null for an absent field. Kubernetes always encodes the fields that
 * cannot be nil, so if one of those is absent, the writer's version did not have it.
 */
function isNull([, , type, omit]: Field): boolean {
  return omit === "never" && (type === "bytes" || !/^\w/.test(type));
}

class Decoder {
  private readonly budget = new Budget();

  constructor(private readonly schema: Schema) {}

  value(type: string, values: readonly WireValue[], depth: number): Tree {
    if (type.startsWith("*")) return this.value(type.slice(1), values, depth);
    if (type.startsWith("[]")) return this.list(type.slice(2), values, depth + 1);
    if (type.startsWith("{}")) return this.map(type.slice(2), values, depth + 1);
    switch (type) {
      case "string":
        return lenientText(lastBytes(values));
      case "bytes":
        return base64(lastBytes(values));
      case "bool":
        return lastInteger(values) !== 0n;
      case "int32":
        return new NumberLiteral(String(BigInt.asIntN(32, lastInteger(values))));
      case "int64":
        return new NumberLiteral(String(BigInt.asIntN(64, lastInteger(values))));
      case "double":
        return double(lastInteger(values));
      default:
        return this.message(type, values, depth + 1);
    }
  }

  private list(type: string, values: readonly WireValue[], depth: number): Tree {
    const items = INTEGER_TYPES.includes(type) ? unpack(values, this.budget, depth) : values;
    return items.map((item) => this.value(type, [item], depth));
  }

  private map(type: string, values: readonly WireValue[], depth: number): Tree {
    const entries = new Map<string, Tree>();
    for (const entry of values) {
      const fields = readFields([entry], this.budget, depth);
      const value = fields.get(2);
      const isNil = value === undefined && type === "bytes";
      const key = lenientText(lastBytes(fields.get(1)));
      entries.set(key, isNil ? null : this.value(type, value ?? [], depth));
    }
    return sortedByKey(entries);
  }

  private message(type: string, parts: readonly WireValue[], depth: number): Tree {
    const { budget } = this;
    const described = this.schema.fields(type);
    const fields = readFields(parts, budget, depth);
    const name = type.slice(type.lastIndexOf(".") + 1);
    const known = described.map(([number]) => number);
    const unknown = unknownFields(name, fields, known, budget, depth);
    const decode = (number: number): Tree => {
      const field = described[known.indexOf(number)];
      const values = fields.get(number);
      return field && values ? this.value(field[2], values, depth) : null;
    };

    const custom = CUSTOM_JSON.get(name);
    if (custom !== undefined || described[0]?.[1] === ITEMS) {
      const value = custom ? custom({ fields, budget, depth, decode }) : decode(1);
      return unknown.length === 0 ? value : new Mapping([["value", value], ...unknown]);
    }
    const entries = described.flatMap((field) => this.entries(field, fields.get(field[0]), depth));
    return new Mapping([...entries, ...unknown]);
  }

  private entries(field: Field, values: WireValue[] | undefined, depth: number): readonly Entry[] {
    const [, name, type] = field;
    if (values === undefined) {
      if (!isNull(field)) return [];
      this.budget.spend(depth);
      return [[name, null]];
    }
    const value = this.value(type, values, depth);
    if (name === INLINE && value instanceof Mapping) return value.entries;
    return isOmitted(field, value) ? [] : [[name, value]];
  }
}

/** Throws a DecodeError if the kind is unknown, or if the object is damaged or too large. */
export function decodeObject(envelope: Envelope, schema: Schema): Mapping {
  const { apiVersion, kind } = envelope;
  const body = new Decoder(schema).value(`${apiVersion}.${kind}`, [envelope.object], 0);
  return new Mapping([
    ["apiVersion", apiVersion],
    ["kind", kind],
    ...(body instanceof Mapping ? body.entries : [["value", body] as const]),
    ...envelope.unknownFields,
  ]);
}

/** Returns the type of a decoded Kubernetes object, or undefined for any other tree. */
export function objectType(tree: Tree | undefined): ObjectType | undefined {
  if (!(tree instanceof Mapping) || !(tree.get("metadata") instanceof Mapping)) return undefined;
  const apiVersion = tree.get("apiVersion");
  const kind = tree.get("kind");
  if (typeof apiVersion !== "string" || typeof kind !== "string") return undefined;
  return isValidType({ apiVersion, kind }) ? { apiVersion, kind } : undefined;
}
