// Checks and formats the JSON or YAML that the user edits.

import { InvalidJson, parseJson, printJson } from "./json";
import { DecodeError, isCollection } from "./tree";
import { indentYaml } from "./yaml_indent";
import { InvalidYaml, parseYaml } from "./yaml_parser";

export type Syntax = "json" | "yaml";

export const SYNTAX_NAMES: Record<Syntax, string> = { json: "JSON", yaml: "YAML" };

/** It matches neither "[section]" of an INI file nor a template such as "{{ name }}". */
const JSON_START = /^\s*(?:\{\s*(?:["'}]|\w+\s*:|$)|\[\s*(?:["{[\]]|-?[\d.]+\s*,|$))/;

function isYamlCollection(text: string): boolean {
  try {
    const documents = parseYaml(text);
    return documents.length > 0 && documents.every(isCollection);
  } catch {
    return false;
  }
}

/** Returns the syntax that a stored value has, or was probably meant to have. */
export function syntaxOfValue(text: string): Syntax | undefined {
  if (!/^\s*[[{]/.test(text)) return isYamlCollection(text) ? "yaml" : undefined;
  return JSON_START.test(text) || findProblem("json", text) === undefined ? "json" : undefined;
}

/** Returns the syntax that a draft should have. `stored` is that of the value that it replaces. */
export function syntaxOfDraft(key: string, stored: Syntax | undefined, draft: string) {
  if (/\.ya?ml$/i.test(key)) return "yaml";
  if (/\.json$/i.test(key)) return "json";
  return stored ?? syntaxOfValue(draft);
}

function placeOf(text: string, position: number): string {
  const lines = text.slice(0, position).split("\n");
  return `line ${String(lines.length)}, column ${String((lines.at(-1)?.length ?? 0) + 1)}`;
}

function jsonProblem(text: string, position: number): string {
  const before = text.slice(0, position).trimEnd();
  if (before.endsWith(",") && /[\]}]/.test(text.charAt(position))) {
    return `trailing comma at ${placeOf(text, before.length - 1)}`;
  }
  const what = position < text.length ? "syntax error" : "unexpected end";
  return `${what} at ${placeOf(text, position)}`;
}

/** Returns a sentence about the first error, or undefined. The sentence never quotes the text. */
export function findProblem(syntax: Syntax, text: string): string | undefined {
  try {
    if (syntax === "json") parseJson(text);
    else parseYaml(text, { allowsDuplicates: false });
    return undefined;
  } catch (error) {
    if (error instanceof InvalidJson) return `Invalid JSON: ${jsonProblem(text, error.position)}.`;
    if (error instanceof InvalidYaml) {
      return `Invalid YAML: ${error.reason} at ${placeOf(text, error.position)}.`;
    }
    if (!(error instanceof DecodeError)) throw error;
    return `The ${SYNTAX_NAMES[syntax]} could not be checked, because ${error.message}.`;
  }
}

/** Returns the text with regular indentation, or undefined if that could change its meaning. */
export function formatText(syntax: Syntax, text: string): string | undefined {
  try {
    if (syntax === "json") return printJson(parseJson(text)) + (text.endsWith("\n") ? "\n" : "");
    // Parsing first rejects the deep nesting that would make the indentation large.
    const meaning = printJson(parseYaml(text));
    const indented = indentYaml(text);
    return printJson(parseYaml(indented)) === meaning ? indented : undefined;
  } catch (error) {
    if (error instanceof DecodeError) return undefined;
    throw error;
  }
}
