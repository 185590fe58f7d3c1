// A lossless JSON parser and printer. Only white space and the escapes in strings are normalized.

import { Budget, DecodeError, type Entry, Mapping, NumberLiteral, type Tree } from "./tree";

const NUMBER = /-?(?:0|[1-9]\d*)(?:\.\d+)?(?:[eE][+-]?\d+)?/y;
const KEYWORDS = [true, false, null];

export class InvalidJson extends DecodeError {
  /** `position` is the index of the first character that does not fit. */
  constructor(readonly position: number) {
    super("it contains invalid JSON");
  }
}

class Parser {
  private position = 0;

  constructor(
    private readonly text: string,
    private readonly budget: Budget,
  ) {}

  document(depth: number): Tree {
    const tree = this.value(depth);
    if (this.peek() !== "") throw new InvalidJson(this.position);
    return tree;
  }

  private value(depth: number): Tree {
    this.budget.spend(depth);
    if (this.accept("{")) return new Mapping(this.list("}", () => this.entry(depth + 1)));
    if (this.accept("[")) return this.list("]", () => this.value(depth + 1));
    if (this.peek() === '"') return this.string();
    return this.number() ?? this.keyword();
  }

  private list<T>(end: string, item: () => T): T[] {
    const items: T[] = [];
    if (this.accept(end)) return items;
    do items.push(item());
    while (this.accept(","));
    if (!this.accept(end)) throw new InvalidJson(this.position);
    return items;
  }

  private entry(depth: number): Entry {
    const key = this.string();
    if (!this.accept(":")) throw new InvalidJson(this.position);
    return [key, this.value(depth)];
  }

  private string(): string {
    if (!this.accept('"')) throw new InvalidJson(this.position);
    const start = this.position - 1;
    while (this.position < this.text.length && this.text[this.position] !== '"') {
      this.position += this.text[this.position] === "\\" ? 2 : 1;
    }
    try {
      return JSON.parse(this.text.slice(start, ++this.position)) as string;
    } catch {
      throw new InvalidJson(start);
    }
  }

  private number(): NumberLiteral | undefined {
    NUMBER.lastIndex = this.position;
    const text = NUMBER.exec(this.text)?.[0];
    if (text === undefined) return undefined;
    this.position += text.length;
    return new NumberLiteral(text);
  }

  private keyword(): boolean | null {
    const keyword = KEYWORDS.find((word) => this.text.startsWith(String(word), this.position));
    if (keyword === undefined) throw new InvalidJson(this.position);
    this.position += String(keyword).length;
    return keyword;
  }

  /** Skips white space and returns the next character, or "" at the end. */
  private peek(): string {
    for (; ; this.position++) {
      const next = this.text.charAt(this.position);
      if (next !== " " && next !== "\n" && next !== "\t" && next !== "\r") return next;
    }
  }

  private accept(character: string): boolean {
    if (this.peek() !== character) return false;
    this.position++;
    return true;
  }
}

/** Throws a DecodeError on failure. JSON inside another format passes its budget and depth. */
export function parseJson(text: string, budget = new Budget(), depth = 0): Tree {
  return new Parser(text, budget).document(depth);
}

/** Prints a tree with an indentation of two spaces. */
export function printJson(tree: Tree): string {
  const lines: string[] = [];
  const print = (node: Tree, indent: string, before: string, after: string): void => {
    const inner = indent + "  ";
    const comma = (index: number, all: readonly unknown[]) => (index + 1 < all.length ? "," : "");
    if (node instanceof Mapping && node.entries.length > 0) {
      lines.push(`${indent}${before}{`);
      node.entries.forEach(([key, value], index, all) => {
        print(value, inner, `${JSON.stringify(key)}: `, comma(index, all));
      });
      lines.push(`${indent}}${after}`);
    } else if (Array.isArray(node) && node.length > 0) {
      lines.push(`${indent}${before}[`);
      node.forEach((item, index, all) => {
        print(item, inner, "", comma(index, all));
      });
      lines.push(`${indent}]${after}`);
    } else {
      lines.push(indent + before + printLeaf(node) + after);
    }
  };
  print(tree, "", "", "");
  return lines.join("\n");
}

/** Prints a scalar or an empty collection. */
export function printLeaf(leaf: Tree): string {
  if (leaf instanceof NumberLiteral) return leaf.text;
  return leaf instanceof Mapping ? "{}" : JSON.stringify(leaf);
}
