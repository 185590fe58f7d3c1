// Makes CodeMirror hold exactly the text that the user enters. By default, it indents lines by
// itself, and turns every carriage return that passes through the clipboard into a line feed.
//
// Lines are split at LF only, so the CR of a CRLF is the last character of its line.

import CodeMirror, { type Editor, type Position } from "codemirror";

import { trailingSpace } from "../lib/line_endings";

/** On Windows, the browser converts the line endings of plain text that is copied. */
const EXACT_TEXT = "application/x-kvorum-text";

function endsInCrlf(editor: Editor, line: number): boolean {
  return line >= 0 && line < editor.lastLine() && editor.getLine(line).endsWith("\r");
}

function isInsideCrlf(editor: Editor, { line, ch }: Position): boolean {
  return endsInCrlf(editor, line) && ch === editor.getLine(line).length;
}

function outsideCrlf(editor: Editor, position: Position): Position {
  return isInsideCrlf(editor, position) ? CodeMirror.Pos(position.line, position.ch - 1) : position;
}

/** Replaces the selection. `origin` tells CodeMirror which edits to undo together. */
function insert(editor: Editor, text: string, origin: string): void {
  if (editor.isReadOnly()) return;
  // The type declarations lack the last parameter.
  const doc: { replaceSelection(text: string, collapse: string, origin: string): void } = editor;
  doc.replaceSelection(text, "end", origin);
  editor.scrollIntoView(null);
}

/** Inserts the ending of the current line or, in the last line, that of the line before. */
function breakLine(editor: Editor): void {
  const line = Math.min(editor.getCursor("from").line, editor.lastLine() - 1);
  insert(editor, endsInCrlf(editor, line) ? "\r\n" : "\n", "+input");
}

/** Keeps the cursor and deletions from separating a CR from its LF. */
function keepCrlfTogether(editor: Editor): void {
  let isMovingRight = false;
  editor.on("keydown", (_, { key }) => (isMovingRight = key === "ArrowRight"));
  editor.on("mousedown", () => (isMovingRight = false));
  editor.on("beforeSelectionChange", (_, selection) => {
    const { ranges } = selection;
    if (!ranges.some(({ anchor, head }) => [anchor, head].some((p) => isInsideCrlf(editor, p)))) {
      return;
    }
    const place = (position: Position) =>
      isMovingRight && isInsideCrlf(editor, position)
        ? CodeMirror.Pos(position.line + 1, 0)
        : outsideCrlf(editor, position);
    const placed = ranges.map(({ anchor, head }) => ({ anchor: place(anchor), head: place(head) }));
    selection.update(placed as CodeMirror.Range[]);
  });
  editor.on("beforeChange", (_, change) => {
    if (change.origin !== "+delete") return;
    const { from, to } = change;
    const end = isInsideCrlf(editor, to) ? CodeMirror.Pos(to.line + 1, 0) : to;
    change.update?.(outsideCrlf(editor, from), end);
  });
}

function useExactClipboard(editor: Editor): void {
  const copy = (_: Editor, event: ClipboardEvent) => {
    if (!event.clipboardData || !editor.somethingSelected()) return;
    event.preventDefault();
    for (const type of ["text/plain", EXACT_TEXT]) {
      event.clipboardData.setData(type, editor.getSelection());
    }
    if (event.type === "cut") insert(editor, "", "cut");
  };
  editor.on("copy", copy);
  editor.on("cut", copy);
  editor.on("paste", (_, event) => {
    const texts = [EXACT_TEXT, "text/plain"].map((type) => event.clipboardData?.getData(type));
    const text = texts.find(Boolean);
    if (text === undefined) return;
    event.preventDefault();
    insert(editor, text, "paste");
  });
}

function markTrailingSpace(stream: CodeMirror.StringStream): string | null {
  const { start, end } = trailingSpace(stream.string);
  const isSpace = stream.pos >= start && stream.pos < end;
  stream.pos = [start, end].find((bound) => bound > stream.pos) ?? stream.string.length;
  return isSpace ? "trailing-space" : null;
}

/** The editor must have been created with the line separator "\n". */
export function useExactInput(editor: Editor): void {
  editor.setOption("electricChars", false);
  editor.setOption("lineWiseCopyCut", false);
  // CodeMirror would decode a dropped file as UTF-8, and its overwrite mode would erase a CR.
  editor.setOption("allowDropFileTypes", []);
  editor.addKeyMap({ Enter: breakLine, "Shift-Enter": breakLine, Insert: () => undefined });
  editor.addOverlay({ token: markTrailingSpace });
  keepCrlfTogether(editor);
  useExactClipboard(editor);
}
