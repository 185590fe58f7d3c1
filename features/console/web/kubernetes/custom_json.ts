// The Kubernetes types that have their own MarshalJSON method. The generator fails if it finds
// such a type that is not in its own copy of this list.

import { lenientText } from "../values/bytes";
import { parseJson } from "../values/json";
import { type Budget, NumberLiteral, type Tree } from "../values/tree";
import { decodeCbor, isCbor } from "./cbor";
import { formatDuration, formatTime } from "./time";
import { lastBytes, lastInteger, type WireFields } from "./wire";

export interface CustomMessage {
  readonly fields: WireFields;
  readonly budget: Budget;
  readonly depth: number;
  /** Decodes a field as the schema describes it. */
  decode(number: number): Tree;
}

function integer(message: CustomMessage, number: number): bigint {
  return BigInt.asIntN(64, lastInteger(message.fields.get(number)));
}

function text(message: CustomMessage, number: number): string {
  return lenientText(lastBytes(message.fields.get(number)));
}

function embeddedDocument({ fields, budget, depth }: CustomMessage): Tree {
  const bytes = lastBytes(fields.get(1));
  if (bytes.length === 0) return null;
  return isCbor(bytes)
    ? decodeCbor(bytes, budget, depth)
    : parseJson(lenientText(bytes), budget, depth);
}

function schemaOrList(message: CustomMessage): Tree {
  return message.decode(message.fields.has(2) ? 2 : 1);
}

/** The conversions by type name. The names are unique among Kubernetes' API packages. */
export const CUSTOM_JSON = new Map<string, (message: CustomMessage) => Tree>([
  ["Time", (m) => (m.fields.size === 0 ? null : formatTime(integer(m, 1)))],
  ["MicroTime", (m) => (m.fields.size === 0 ? null : formatTime(integer(m, 1), integer(m, 2)))],
  ["Duration", (m) => formatDuration(integer(m, 1))],
  ["Quantity", (m) => text(m, 1) || "0"],
  [
    "IntOrString",
    (m) => (integer(m, 1) === 0n ? new NumberLiteral(String(integer(m, 2))) : text(m, 3)),
  ],
  ["RawExtension", embeddedDocument],
  ["FieldsV1", embeddedDocument],
  ["JSON", embeddedDocument],
  ["JSONSchemaPropsOrArray", schemaOrList],
  ["JSONSchemaPropsOrStringArray", schemaOrList],
  ["JSONSchemaPropsOrBool", (m) => (m.fields.has(2) ? m.decode(2) : integer(m, 1) !== 0n)],
]);
