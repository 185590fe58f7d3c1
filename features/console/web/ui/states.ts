// The loading, empty and error states of a panel.

import { Code, hasCode, isLearnerError, isTemporary, messageOf, needsLogin } from "../api/errors";
import { printable } from "../lib/bytes";
import { type Content, h } from "./dom";
import { type Icon, icon } from "./icons";
import { button, notice } from "./widgets";

export function loading(text = "Loading…"): HTMLElement {
  return h("div.state", { role: "status", "data-key": "loading" }, h("span.spinner"), text);
}

export function empty(glyph: Icon, title: string, ...detail: Content[]): HTMLElement {
  return h(
    "div.state",
    { "data-key": "empty" },
    h("span.state-icon", {}, icon(glyph)),
    h("strong", {}, title),
    detail.map((paragraph) => paragraph && h("div", {}, paragraph)),
  );
}

/** Returns the error as a sentence. */
export function explain(error: unknown): string {
  if (isLearnerError(error)) {
    return "This member is a learner and does not serve the request. Use a voting member's address.";
  }
  const message = printable(
    messageOf(error)
      .replace(/^etcdserver: (mvcc: )?/, "")
      .trim(),
  );
  return message.charAt(0).toUpperCase() + message.slice(1) + (/[.?]$/.test(message) ? "" : ".");
}

export function failure(error: unknown, retry?: () => void): HTMLElement {
  if (hasCode(error, Code.permissionDenied)) {
    return empty("lock", "Permission denied", "Your roles do not allow this request.");
  }
  if (hasCode(error, Code.unimplemented)) {
    return empty("info", "This panel needs kvorum", "No reachable member provides its data.");
  }
  let title = isTemporary(error) ? "The cluster is unavailable" : "The request failed";
  if (needsLogin(error)) title = "Your login has expired";
  const action = retry && button("Try again", retry, { glyph: "refresh" });
  const state = empty("warning", title, explain(error), action);
  state.setAttribute("role", "alert");
  return state;
}

/** Marks data that is still on the screen although its update failed. */
export function staleNotice(error: unknown): Content {
  return error !== undefined && notice("warning", `This may be out of date. ${explain(error)}`);
}
