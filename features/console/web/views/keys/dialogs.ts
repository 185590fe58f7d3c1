// The dialogs that create, edit, delete and revert a key.

import type { Context } from "../../app/view";
import { type Bytes, parseKey, showKey } from "../../lib/bytes";
import { count } from "../../lib/format";
import { KeyWriter } from "../../model/key_writer";
import { type Change, type Entry, whyReadOnly } from "../../model/keys";
import { openDialog, protectDialog } from "../../ui/dialog";
import { h, render } from "../../ui/dom";
import { button, keyText, notice } from "../../ui/widgets";
import { Confirmation } from "./confirmation";
import { ValueEditor } from "./value_editor";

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
  const writer = new KeyWriter(client);
  const confirmation = new Confirmation(writer, change, {
    verb: texts.verb,
    done: texts.done,
    close,
    onApplied: () => {
      onApplied(change.key);
    },
  });
  const dialog = openDialog(texts.title, confirmation.element);
  protectDialog(dialog, () => writer.isWriting);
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
  const change = { key: old.key, base, value: old.value, formerLease: old.lease };
  confirmChange(context, change, texts, onApplied);
}

/** Edits `base`, or creates a key whose name starts as `keyPrefix`. */
export function openEditDialog(
  context: Context,
  {
    base,
    keyPrefix = "",
    isBinary = false,
  }: { base?: Entry; keyPrefix?: Bytes; isBinary?: boolean },
  onApplied: OnApplied,
): void {
  const message = h("div");
  const showError = (text: string) => {
    render(message, text && notice("critical", text));
  };
  const keyInput = h("input.input.mono", { value: showKey(keyPrefix), spellcheck: "false" });
  const readKey = () => base?.key ?? parseKey(keyInput.value);
  const editor = new ValueEditor({
    value: base?.value ?? "",
    isBinary,
    key: readKey,
    onError: showError,
  });
  keyInput.oninput = editor.checkSoon;
  const writer = new KeyWriter(context.client);
  const confirmationStep = h("div");
  const close = () => {
    dialog.close();
  };
  const edit = () => {
    confirmationStep.replaceChildren();
    editingStep.hidden = false;
    if (writer.isUncertain) cancel.textContent = "Close";
    editor.focus();
  };
  const review = () => {
    const key = readKey();
    const value = editor.read();
    const problem = key === "" ? "Enter a key." : whyReadOnly(key, context.access);
    if (problem !== undefined) showError(problem);
    if (problem !== undefined || value === undefined) return;
    const confirmation = new Confirmation(
      writer,
      { key, base, value },
      {
        verb: base ? "Save" : "Create",
        warning: editor.problem(),
        done: base ? "The key was saved." : "The key was created.",
        close,
        back: edit,
        onApplied: () => {
          onApplied(key);
        },
      },
    );
    editingStep.hidden = true;
    confirmationStep.replaceChildren(confirmation.element);
  };
  const cancel = button("Cancel", close);
  const editingStep = h(
    "div.stack",
    {},
    base ? h("p.dialog-key", {}, keyText(base.key)) : h("label.field", {}, "Key", keyInput),
    editor.element,
    message,
    h("div.actions", {}, cancel, button("Review", review, { class: "primary" })),
  );
  const dialog = openDialog(base ? "Edit key" : "New key", editingStep, confirmationStep);
  const hasDraft = () => editor.isModified || (!base && readKey() !== keyPrefix);
  protectDialog(dialog, () => writer.isWriting || hasDraft());
  if (base) editor.focus();
  else keyInput.setSelectionRange(keyInput.value.length, keyInput.value.length);
}
