// Counts and converts the line endings of a text. A carriage return alone does not end a line.

export type LineEnding = "LF" | "CRLF";

export function countLineEndings(text: string): Record<LineEnding, number> {
  const counts = { LF: 0, CRLF: 0 };
  for (let i = text.indexOf("\n"); i >= 0; i = text.indexOf("\n", i + 1)) {
    counts[text[i - 1] === "\r" ? "CRLF" : "LF"]++;
  }
  return counts;
}

export function withLineEnding(text: string, ending: LineEnding): string {
  return text.replace(/\r?\n/g, ending === "LF" ? "\n" : "\r\n");
}

/** Returns the bounds of the spaces and tabs at the end of a line, before its carriage return. */
export function trailingSpace(line: string): { start: number; end: number } {
  const end = line.length - (line.endsWith("\r") ? 1 : 0);
  let start = end;
  while (line[start - 1] === " " || line[start - 1] === "\t") start--;
  return { start, end };
}
