// Edits a value as text or, if it is binary, as hexadecimal bytes. It checks JSON and YAML while the
// user types.

import { type Bytes, fromText, parseHex, toHex, toText } from "../../lib/bytes";
import { plural } from "../../lib/format";
import { type LineEnding, countLineEndings, withLineEnding } from "../../lib/line_endings";
import { CodeBox } from "../../ui/code";
import { type Content, h, render } from "../../ui/dom";
import { button, segmented } from "../../ui/widgets";
import {
  SYNTAX_NAMES,
  type Syntax,
  findProblem,
  formatText,
  syntaxOfDraft,
  syntaxOfValue,
} from "../../values/syntax";

const TYPING_PAUSE_MS = 300;
const ENCODINGS = [
  ["text", "Text"],
  ["hex", "Hex"],
] as const;
const LINE_ENDINGS = [
  ["LF", "LF"],
  ["CRLF", "CRLF"],
] as const;

type Encoding = (typeof ENCODINGS)[number][0];

export interface EditorOptions {
  readonly value: Bytes;
  readonly isBinary: boolean;
  /** Returns the key, whose extension can name the syntax. */
  readonly key: () => Bytes;
  /** Receives "" when the error is gone. */
  readonly onError: (text: string) => void;
}

export class ValueEditor {
  private readonly toolbar = h("div.toolbar");
  private readonly code = new CodeBox("New value", { editable: true });
  private readonly verdict = h("p.editor-verdict.small", { role: "status" });
  readonly element = h("div.editor", {}, this.toolbar, this.code.element, this.verdict);
  private readonly storedSyntax: Syntax | undefined;
  private encoding: Encoding = "text";
  /** The editor hides a byte order mark, because it would count as indentation. */
  private byteOrderMark = "";
  private hadText = false;
  private typingTimer: number | undefined;

  constructor(private readonly options: EditorOptions) {
    const { value, isBinary } = options;
    this.storedSyntax = isBinary ? undefined : syntaxOfValue(toText(value) ?? "");
    if (isBinary || !this.show(value, "text")) this.show(value, "hex");
    this.code.onChange(this.checkSoon);
  }

  /** Reports an error and returns undefined if the input is invalid. */
  read(): Bytes | undefined {
    const value = this.value();
    const error = value === undefined ? "Enter the bytes as pairs of hexadecimal digits." : "";
    this.options.onError(error);
    return value;
  }

  get isModified(): boolean {
    return this.value() !== this.options.value;
  }

  /** Returns why the text is not the JSON or YAML that it should be, or undefined. */
  problem(): string | undefined {
    const syntax = this.syntax(this.code.text);
    return syntax && findProblem(syntax, this.code.text);
  }

  readonly checkSoon = () => {
    clearTimeout(this.typingTimer);
    this.typingTimer = window.setTimeout(() => {
      this.draw();
    }, TYPING_PAUSE_MS);
  };

  focus(): void {
    this.code.focus();
  }

  private value(): Bytes | undefined {
    const { text } = this.code;
    return this.encoding === "hex" ? parseHex(text) : fromText(this.markBefore(text) + text);
  }

  /** Returns the hidden mark, unless the user has cleared the text or entered another mark. */
  private markBefore(text: string): string {
    const isReplaced = text.startsWith("\ufeff") || (text === "" && this.hadText);
    return isReplaced ? "" : this.byteOrderMark;
  }

  private syntax(text: string): Syntax | undefined {
    if (this.encoding === "hex") return undefined;
    return syntaxOfDraft(this.options.key(), this.storedSyntax, text);
  }

  private show(value: Bytes, encoding: Encoding): boolean {
    const text = encoding === "hex" ? toHex(value) : toText(value);
    if (text === undefined) return false;
    this.encoding = encoding;
    this.byteOrderMark = text.startsWith("\ufeff") ? "\ufeff" : "";
    const plain = text.slice(this.byteOrderMark.length);
    this.hadText = plain !== "";
    this.code.show(plain, this.syntax(plain) ?? encoding);
    this.draw();
    return true;
  }

  private readonly convert = (encoding: Encoding) => {
    const value = this.read();
    if (value !== undefined && !this.show(value, encoding)) {
      this.options.onError("These bytes are not valid UTF-8, so they cannot be edited as text.");
    }
  };

  private format(syntax: Syntax): void {
    const { text } = this.code;
    const { LF, CRLF } = countLineEndings(text);
    const formatted = formatText(syntax, withLineEnding(text, "LF"));
    const ending = CRLF > LF ? "CRLF" : "LF";
    if (formatted !== undefined) this.code.replace(withLineEnding(formatted, ending));
    const refusal = this.problem() ?? "Indenting this text would change its meaning.";
    this.options.onError(formatted === undefined ? refusal : "");
  }

  /** Shows the line endings of a text with several lines, and offers to convert them. */
  private lineEndings(text: string): Content {
    const { LF, CRLF } = countLineEndings(text);
    if (this.encoding === "hex" || LF + CRLF === 0) return undefined;
    const current = CRLF === 0 ? "LF" : LF === 0 ? "CRLF" : "mixed";
    const convert = (ending: LineEnding | "mixed") => {
      if (ending !== "mixed") this.code.replace(withLineEnding(this.code.text, ending));
      this.draw();
    };
    const counts = `${plural(LF, "line")} with LF, ${plural(CRLF, "line")} with CRLF`;
    return [
      segmented("Line endings", LINE_ENDINGS, current, convert),
      current === "mixed" && h("span.text-warning.small", {}, `Mixed endings: ${counts}.`),
    ];
  }

  private draw(): void {
    const { text } = this.code;
    const syntax = this.syntax(text);
    const format = () => {
      if (syntax) this.format(syntax);
    };
    const removeMark = () => {
      this.byteOrderMark = "";
      this.draw();
    };
    render(
      this.toolbar,
      segmented("Encoding", ENCODINGS, this.encoding, this.convert),
      this.lineEndings(text),
      h(
        "div.actions",
        { "data-key": "actions" },
        this.markBefore(text) !== "" && button("Remove byte order mark", removeMark),
        syntax && button(`Format ${SYNTAX_NAMES[syntax]}`, format),
      ),
    );
    const problem = this.problem();
    const verdict = syntax && text !== "" && (problem ?? `Valid ${SYNTAX_NAMES[syntax]}`);
    render(this.verdict, h("span", { class: problem ? "text-warning" : "muted" }, verdict));
  }
}
