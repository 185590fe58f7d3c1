// Modal dialogs. The browser traps the focus in them, and restores it when they close.

import { type Content, h } from "./dom";

let dialogs = 0;

/** Opens a dialog, which removes itself when it is closed. */
export function openDialog(title: string, ...content: Content[]): HTMLDialogElement {
  const id = `dialog-title-${String(++dialogs)}`;
  const dialog = h("dialog.dialog", { "aria-labelledby": id }, h("h2", { id }, title), content);
  dialog.addEventListener("close", () => {
    dialog.remove();
  });
  document.body.append(dialog);
  dialog.showModal();
  return dialog;
}
