// The dialogs that create, edit, delete and revert a key.

import type { Context } from "../../app/view";
import { type Bytes, parseKey, showKey } from "../../lib/bytes";
import { count } from "../../lib/format";
import { type Change, type Entry, whyReadOnly } from "../../model/keys";
import { openDialog } from "../../ui/dialog";
import { h, render } from "../../ui/dom";
import { button, keyText, notice, toast } from "../../ui/widgets";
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
    const key = readKey();
    const value = editor.read();
    const problem = key === "" ? "Enter a key." : whyReadOnly(key, context.access);
    if (problem !== undefined) showError(problem);
    if (problem !== undefined || value === undefined) return;
    const confirmation = new Confirmation(
      context.client,
      { key, base, value },
      {
        verb: base ? "Save" : "Create",
        warning: editor.problem(),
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
