// Prints a tree as block-style YAML, in the layout of `kubectl get -o yaml`. js-yaml cannot do
// this job, because it prints JavaScript objects, which lose duplicate keys and large integers.

import { printLeaf } from "./json";
import { Mapping, type Tree } from "./tree";

// Characters that only a double-quoted string can hold, apart from tabs and line feeds.
const UNPRINTABLE =
  /[^\t\n\x20-\x7e\xa0-\u2027\u202a-\ud7ff\ue000-\ufefe\uff00-\ufffd\u{10000}-\u{10ffff}]/u;
const EVERY_UNPRINTABLE = new RegExp(UNPRINTABLE, "gu");

// A plain string must be neither YAML syntax nor another type in YAML 1.1 or 1.2.
const SYNTAX = /^$|^[\s,[\]{}#&*!|>'"%@`]|^[-?:](?:\s|$)|^(?:---|\.\.\.)|[\t\n]|: | #|[\s:]$/;
const KEYWORD = /^(?:~|null|true|false|yes|no|on|off|y|n|<<|=|[-+]?\.(?:inf|nan))$/i;
const NUMBER = /^[-+]?(?:0[box][\da-f_]+|(?:\d[\d_:]*(?:\.[\d_]*)?|\.[\d_]+)(?:e[-+]?\d+)?)$/i;
const DATE = /^\d{4}-\d\d?-\d\d?(?:$|[Tt ])/;

// YAML requires the indicator "?" before a longer key.
const MAX_IMPLICIT_KEY_LENGTH = 1024;

// The most that indentation may add to a block scalar, as a multiple of the string's length.
const MAX_BLOCK_GROWTH = 8;

// Kubernetes' record of who manages each field would otherwise fill the first screens of an object.
const ONE_LINE_KEY = "fieldsV1";

function inlineString(text: string): string {
  const needsQuotes = [SYNTAX, KEYWORD, NUMBER, DATE, UNPRINTABLE].some((rule) => rule.test(text));
  return needsQuotes ? quoted(text) : text;
}

function quoted(text: string): string {
  return JSON.stringify(text).replace(
    EVERY_UNPRINTABLE,
    (character) => "\\u" + character.charCodeAt(0).toString(16).padStart(4, "0"),
  );
}

/** Returns a literal block scalar, or undefined if that style does not suit the text. */
function blockString(text: string, indent: string): string | undefined {
  if (!text.includes("\n") || /^\s/.test(text) || UNPRINTABLE.test(text)) return undefined;
  const lines = text.split("\n");
  if (lines.length * indent.length > MAX_BLOCK_GROWTH * text.length) return undefined;
  const header = text.endsWith("\n\n") ? "|+" : text.endsWith("\n") ? "|" : "|-";
  if (text.endsWith("\n")) lines.pop();
  return [header, ...lines.map((line) => line && indent + line)].join("\n");
}

function scalar(leaf: Tree, indent: string): string {
  if (typeof leaf !== "string") return printLeaf(leaf);
  return blockString(leaf, indent || "  ") ?? inlineString(leaf);
}

function flow(tree: Tree): string {
  if (Array.isArray(tree)) return `[${tree.map(flow).join(", ")}]`;
  if (!(tree instanceof Mapping)) return typeof tree === "string" ? quoted(tree) : printLeaf(tree);
  return `{${tree.entries.map(([key, value]) => `${quoted(key)}: ${flow(value)}`).join(", ")}}`;
}

class Printer {
  readonly lines: string[] = [];

  /** `start` replaces the indentation of the first line, and may contain the dashes of lists. */
  node(tree: Tree, start: string, indent: string): void {
    if (tree instanceof Mapping && tree.entries.length > 0) {
      tree.entries.forEach(([key, value], index) => {
        this.entry(inlineString(key), value, index === 0 ? start : indent, indent);
      });
    } else if (Array.isArray(tree) && tree.length > 0) {
      tree.forEach((item, index) => {
        this.node(item, (index === 0 ? start : indent) + "- ", indent + "  ");
      });
    } else {
      this.lines.push(start + scalar(tree, indent));
    }
  }

  private entry(key: string, value: Tree, start: string, indent: string): void {
    const head = key.length < MAX_IMPLICIT_KEY_LENGTH ? key : `? ${key}\n${indent}`;
    const inner = indent + "  ";
    if (key === ONE_LINE_KEY) {
      this.lines.push(`${start}${head}: ${flow(value)}`);
    } else if (value instanceof Mapping && value.entries.length > 0) {
      this.lines.push(`${start}${head}:`);
      this.node(value, inner, inner);
    } else if (Array.isArray(value) && value.length > 0) {
      this.lines.push(`${start}${head}:`);
      this.node(value, indent, indent);
    } else {
      this.node(value, `${start}${head}: `, inner);
    }
  }
}

export function printYaml(tree: Tree): string {
  const printer = new Printer();
  printer.node(tree, "", "");
  return printer.lines.join("\n") + "\n";
}
