// Parses YAML with js-yaml, within limits. The trees serve to classify and mask a value. They are
// not lossless, so YAML is otherwise displayed as it was written.

import { CORE_SCHEMA, type EventType, loadAll, type State, Type } from "js-yaml";

import { Budget, DecodeError, Mapping, NumberLiteral, type Tree } from "./tree";

const MAX_LENGTH = 2 << 20;

// The core schema has no merge keys, whose expansion takes quadratic time. Every tag is accepted.
const SCHEMA = CORE_SCHEMA.extend(
  (["scalar", "sequence", "mapping"] as const).map((kind) => new Type("", { kind, multi: true })),
);

/** Charges the nodes as they are parsed, because js-yaml joins a list that is used as a key. */
function limiter(): (event: EventType, state: State) => void {
  const budget = new Budget();
  let depth = 0;
  return (event, state) => {
    if (event === "open") {
      budget.spend(depth++);
      return;
    }
    depth--;
    const { result } = state as { result?: unknown };
    for (const item of (Array.isArray(result) ? result : [result]) as unknown[]) {
      budget.spendCharacters(typeof item === "string" ? item.length + 1 : 8);
    }
  };
}

function toTree(value: unknown, budget: Budget, depth: number): Tree {
  budget.spend(depth);
  if (typeof value === "string") budget.spendCharacters(value.length);
  if (typeof value === "string" || typeof value === "boolean") return value;
  if (typeof value === "number") return new NumberLiteral(String(value));
  if (typeof value !== "object" || value === null) return null;
  if (Array.isArray(value)) return value.map((item) => toTree(item, budget, depth + 1));
  return new Mapping(
    Object.entries(value).map(([key, item]) => {
      budget.spendCharacters(key.length);
      return [key, toTree(item, budget, depth + 1)];
    }),
  );
}

function load(text: string): unknown[] {
  try {
    return loadAll(text, null, { schema: SCHEMA, json: true, listener: limiter() });
  } catch (error) {
    throw error instanceof DecodeError ? error : new DecodeError("it contains invalid YAML");
  }
}

/** Returns the documents that are not empty, with aliases expanded, or throws a DecodeError. */
export function parseYaml(text: string): Tree[] {
  if (text.length > MAX_LENGTH) throw new DecodeError("it is too large");
  const budget = new Budget();
  return load(text)
    .map((document) => toTree(document, budget, 0))
    .filter((tree) => tree !== null);
}
