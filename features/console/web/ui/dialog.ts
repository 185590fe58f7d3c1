// Modal dialogs. The browser traps the focus in them, and restores it when they close.

import { type Content, h } from "./dom";

let dialogs = 0;
/** For each protected dialog, a function that returns true if closing it would lose work. */
const protectedDialogs = new Set<() => boolean>();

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

/**
 * While `hasWork` returns true, Escape does not close the dialog, and the browser asks before it
 * reloads or leaves the page. A change of the route needs no question, because the dialog stays.
 */
export function protectDialog(dialog: HTMLDialogElement, hasWork: () => boolean): void {
  const open = new AbortController();
  const { signal } = open;
  const prevent = (event: Event) => {
    if (hasWork()) event.preventDefault();
  };
  // A browser lets a page prevent only the first of several cancel events. The key is handled on
  // the window, because the focus leaves the dialog when the focused element is removed.
  const onKey = (event: KeyboardEvent) => {
    const isOnTop = [...document.querySelectorAll("dialog[open]")].pop() === dialog;
    if (event.key === "Escape" && isOnTop) prevent(event);
  };
  addEventListener("keydown", onKey, { signal });
  addEventListener("beforeunload", prevent, { signal });
  dialog.addEventListener("cancel", prevent);
  protectedDialogs.add(hasWork);
  dialog.addEventListener("close", () => {
    open.abort();
    protectedDialogs.delete(hasWork);
  });
}

/** Returns true if no dialog has unsaved work, or the user agrees to lose it. */
export function mayCloseDialogs(): boolean {
  const hasWork = [...protectedDialogs].some((check) => check());
  return !hasWork || confirm("Discard the change that you have not saved?");
}
