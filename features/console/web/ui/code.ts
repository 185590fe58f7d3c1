// Shows or edits a text with CodeMirror, which renders only the visible lines, and marks control
// characters.

import CodeMirror from "codemirror";
import "codemirror/mode/javascript/javascript";
import "codemirror/mode/yaml/yaml";

import { printable } from "../lib/bytes";
import type { Format } from "../values/value";
import { h } from "./dom";
import { useExactInput } from "./exact_input";

const MODES = { text: "text/plain", hex: "text/plain", json: "application/json", yaml: "yaml" };
/** Wrapping a longer line makes CodeMirror slow. */
const MAX_WRAPPED_CHARACTERS = 20_000;
/** Control characters, invisible spaces, and the marks that reorder text. */
const SPECIAL_CHARACTERS =
  // eslint-disable-next-line no-control-regex
  /[\0-\x1f\x7f-\x9f\xad\u061c\u200b\u200e\u200f\u2028-\u202e\u2066-\u2069\ufeff]/;

export class CodeBox {
  readonly element = h("div.code");
  private readonly editor: CodeMirror.Editor;

  constructor(label: string, options: { editable: boolean }) {
    this.editor = CodeMirror(this.element, {
      theme: "kvorum",
      readOnly: !options.editable,
      cursorBlinkRate: options.editable ? 530 : -1,
      screenReaderLabel: label,
      // By default, CodeMirror would turn a carriage return into a line feed.
      lineSeparator: "\n",
      specialChars: SPECIAL_CHARACTERS,
      specialCharPlaceholder: (character) => h("span.cm-invalidchar", {}, printable(character)),
      // The Tab key moves the focus, as it does elsewhere.
      extraKeys: { Tab: false, "Shift-Tab": false },
    });
    useExactInput(this.editor);
    // The arrow keys scroll a long text without moving the cursor through it.
    this.editor.getScrollerElement().tabIndex = 0;
    // CodeMirror cannot measure its text while it is hidden.
    new ResizeObserver(() => {
      this.editor.refresh();
    }).observe(this.element);
  }

  get text(): string {
    return this.editor.getValue();
  }

  /** Keeps the scroll position. */
  show(text: string, format: Format): void {
    const wraps = text.split("\n").every((line) => line.length <= MAX_WRAPPED_CHARACTERS);
    this.element.dataset.format = format;
    this.editor.operation(() => {
      this.editor.setOption("mode", MODES[format]);
      this.editor.setOption("lineNumbers", format !== "hex");
      this.editor.setOption("lineWrapping", wraps && format !== "hex");
      if (text === this.text) return;
      const { left, top } = this.editor.getScrollInfo();
      this.editor.setValue(text);
      this.editor.clearHistory();
      this.editor.scrollTo(left, top);
    });
  }

  /** Replaces the text as the user's own edit would, so that it can be undone. */
  replace(text: string): void {
    this.editor.setValue(text);
  }

  onChange(listener: () => void): void {
    this.editor.on("changes", listener);
  }

  focus(): void {
    this.editor.focus();
  }
}
