// Parses YAML with js-yaml, within limits. The trees serve to classify and mask a value. They are
// not lossless, so YAML is otherwise displayed as it was written.

import { CORE_SCHEMA, type EventType, loadAll, type State, Type, YAMLException } from "js-yaml";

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

export class InvalidYaml extends DecodeError {
  /** `position` is an index into the text. */
  constructor(
    readonly position: number,
    readonly reason: string,
  ) {
    super("it contains invalid YAML");
  }
}

function load(text: string, allowsDuplicates: boolean): unknown[] {
  try {
    return loadAll(text, null, { schema: SCHEMA, json: allowsDuplicates, listener: limiter() });
  } catch (error) {
    if (error instanceof DecodeError) throw error;
    if (!(error instanceof YAMLException)) throw new DecodeError("it contains invalid YAML");
    const { mark, reason } = error as { mark?: { position: number }; reason: string };
    // A reason can end with a part of the text, such as the name of an alias.
    throw new InvalidYaml(mark?.position ?? 0, reason.replace(/(: | ["!]).*/s, ""));
  }
}

/** Returns the documents that are not empty, with aliases expanded, or throws a DecodeError. */
export function parseYaml(text: string, { allowsDuplicates = true } = {}): Tree[] {
  if (text.length > MAX_LENGTH) throw new DecodeError("it is too large");
  const budget = new Budget();
  return load(text, allowsDuplicates)
    .map((document) => toTree(document, budget, 0))
    .filter((tree) => tree !== null);
}
