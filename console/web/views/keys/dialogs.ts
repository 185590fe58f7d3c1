// The dialogs that create, edit, delete and revert a key.

import type { Context } from "../../app/view";
import { type Bytes, fromText, parseHex, parseKey, showKey, toHex, toText } from "../../lib/bytes";
import { count } from "../../lib/format";
import { type Change, type Entry, whyReadOnly } from "../../model/keys";
import { CodeBox } from "../../ui/code";
import { openDialog } from "../../ui/dialog";
import { h, render } from "../../ui/dom";
import { button, keyText, muted, notice, segmented, toast } from "../../ui/widgets";
import type { Format } from "../../values/value";
import { Confirmation } from "./confirmation";

type OnApplied = (key: Bytes) => void;

function confirmChange(
  { client }: Context,
  change: Change,
  texts: { title: string; verb: string; done: string },
  onApplied: OnApplied,
): void {
  const close = () => {
    dialog.close();
  };
  const confirmation = new Confirmation(client, change, {
    verb: texts.verb,
    otherActions: () => button("Cancel", close),
    onApplied: () => {
      close();
      toast(texts.done);
      onApplied(change.key);
    },
  });
  const dialog = openDialog(texts.title, confirmation.element);
}

export function openDeleteDialog(context: Context, base: Entry, onApplied: OnApplied): void {
  const texts = { title: "Delete this key?", verb: "Delete", done: "The key was deleted." };
  confirmChange(context, { key: base.key, base, value: undefined }, texts, onApplied);
}

export function openRevertDialog(
  context: Context,
  { base, old }: { base: Entry | undefined; old: Entry },
  onApplied: OnApplied,
): void {
  const title = `Revert to the value of revision ${count(old.modRevision)}?`;
  const texts = { title, verb: "Revert", done: "The key was reverted." };
  confirmChange(context, { key: old.key, base, value: old.value }, texts, onApplied);
}

/** Edits a value as text or, if it is binary, as hexadecimal bytes. */
class ValueEditor {
  private readonly toolbar = h("div.toolbar");
  private readonly code = new CodeBox("New value", { editable: true });
  readonly element = h("div.editor", {}, this.toolbar, this.code.element);
  private encoding: "text" | "hex" = "text";
  /** If all lines of the text end in CRLF, the editor hides that, and new lines get it too. */
  private lineEnd: "\n" | "\r\n" = "\n";
  /** The editor hides a byte order mark too, because it would count as indentation. */
  private byteOrderMark = "";

  /** `syntax` is the value's best format, and selects the highlighting of the text. */
  constructor(
    value: Bytes,
    private readonly syntax: Format,
    private readonly onError: (text: string) => void,
  ) {
    if (syntax === "hex" || !this.show(value, "text")) this.show(value, "hex");
  }

  /** Reports an error and returns undefined if the input is invalid. */
  read(): Bytes | undefined {
    const text = this.byteOrderMark + this.code.text.replaceAll("\n", this.lineEnd);
    const value = this.encoding === "hex" ? parseHex(text) : fromText(text);
    this.onError(value === undefined ? "Enter the bytes as pairs of hexadecimal digits." : "");
    return value;
  }

  focus(): void {
    this.code.focus();
  }

  private show(value: Bytes, encoding: "text" | "hex"): boolean {
    const text = encoding === "hex" ? toHex(value) : toText(value);
    if (text === undefined) return false;
    this.encoding = encoding;
    this.lineEnd = text.includes("\n") && !/(^|[^\r])\n/.test(text) ? "\r\n" : "\n";
    const textSyntax = this.syntax === "hex" ? "text" : this.syntax;
    this.byteOrderMark = text.startsWith("\ufeff") ? "\ufeff" : "";
    const plain = text.slice(this.byteOrderMark.length).replaceAll(this.lineEnd, "\n");
    this.code.show(plain, encoding === "hex" ? "hex" : textSyntax);
    const convert = (choice: "text" | "hex") => {
      const current = this.read();
      if (current !== undefined && !this.show(current, choice)) {
        this.onError("These bytes are not valid UTF-8, so they cannot be edited as text.");
      }
    };
    const choices = [
      ["text", "Text"],
      ["hex", "Hex"],
    ] as const;
    const hint = this.lineEnd === "\r\n" && muted("Lines end in CRLF.");
    render(this.toolbar, segmented("Encoding", choices, encoding, convert), hint);
    return true;
  }
}

/** Edits `base`, or creates a key whose name starts as `keyPrefix`. */
export function openEditDialog(
  context: Context,
  { base, keyPrefix = "", syntax = "text" }: { base?: Entry; keyPrefix?: Bytes; syntax?: Format },
  onApplied: OnApplied,
): void {
  const message = h("div");
  const showError = (text: string) => {
    render(message, text && notice("critical", text));
  };
  const keyInput = h("input.input.mono", { value: showKey(keyPrefix), spellcheck: "false" });
  const editor = new ValueEditor(base?.value ?? "", syntax, showError);
  const confirmationStep = h("div");
  const close = () => {
    dialog.close();
  };
  const edit = () => {
    confirmationStep.replaceChildren();
    editingStep.hidden = false;
    editor.focus();
  };
  const review = () => {
    const key = base?.key ?? parseKey(keyInput.value);
    const value = editor.read();
    const problem = key === "" ? "Enter a key." : whyReadOnly(key, context.access);
    if (problem !== undefined) showError(problem);
    if (problem !== undefined || value === undefined) return;
    const confirmation = new Confirmation(
      context.client,
      { key, base, value },
      {
        verb: base ? "Save" : "Create",
        otherActions: () => [button("Cancel", close), button("Back", edit)],
        onApplied: () => {
          close();
          toast(base ? "The key was saved." : "The key was created.");
          onApplied(key);
        },
      },
    );
    editingStep.hidden = true;
    confirmationStep.replaceChildren(confirmation.element);
  };
  const editingStep = h(
    "div.stack",
    {},
    base ? h("p.dialog-key", {}, keyText(base.key)) : h("label.field", {}, "Key", keyInput),
    editor.element,
    message,
    h("div.actions", {}, button("Cancel", close), button("Review", review, { class: "primary" })),
  );
  const dialog = openDialog(base ? "Edit key" : "New key", editingStep, confirmationStep);
  // Escape must not discard a draft.
  dialog.addEventListener("keydown", (event) => {
    if (event.key === "Escape" && editor.read() !== (base?.value ?? "")) event.preventDefault();
  });
  if (base) editor.focus();
  else keyInput.setSelectionRange(keyInput.value.length, keyInput.value.length);
}
