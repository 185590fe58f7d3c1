// The data model of structured values. Unlike the result of JSON.parse, a tree keeps the spelling
// of numbers, the order of keys and duplicate keys, and no key has a special meaning.

export class NumberLiteral {
  constructor(readonly text: string) {}
}

export type Entry = readonly [key: string, value: Tree];

export class Mapping {
  constructor(readonly entries: readonly Entry[]) {}

  /** Returns the value of the first entry with this key. */
  get(key: string): Tree | undefined {
    return this.entries.find(([name]) => name === key)?.[1];
  }
}

export type Tree = null | boolean | string | NumberLiteral | Tree[] | Mapping;

/** Input that is damaged or exceeds a limit. The message never quotes the input. */
export class DecodeError extends Error {}

const MAX_DEPTH = 200;
const MAX_LINES = 1_000_000;
const MAX_CHARACTERS = 32 << 20;

/** Bounds the work of a decoder, and the size of its tree when that is printed with indentation. */
export class Budget {
  private lines = 0;
  private characters = 0;

  /** Accounts for one node. Throws a DecodeError if a limit is exceeded. */
  spend(depth: number): void {
    if (depth > MAX_DEPTH) throw new DecodeError("it is nested too deeply");
    this.lines += 1;
    this.spendCharacters(2 * depth);
  }

  /** Accounts for output that can exceed the input, such as the expansion of an alias. */
  spendCharacters(count: number): void {
    this.characters += count;
    if (this.lines > MAX_LINES || this.characters > MAX_CHARACTERS) {
      throw new DecodeError("it is too large");
    }
  }
}

export function isCollection(tree: Tree): tree is Tree[] | Mapping {
  return Array.isArray(tree) || tree instanceof Mapping;
}

export function sortedByKey(entries: Iterable<Entry>): Mapping {
  return new Mapping([...entries].sort(([a], [b]) => (a < b ? -1 : a > b ? 1 : 0)));
}
