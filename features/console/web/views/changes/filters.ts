// The filters of the changes view, in the URL and in its form.

import { type Params, navigate } from "../../app/routes";
import { parseKey, showKey } from "../../lib/bytes";
import type { ChangeQuery } from "../../model/changes";
import { h } from "../../ui/dom";

/** Throws if a time is invalid. */
export function queryOf({ prefix = "", user = "", since, until }: Params): ChangeQuery {
  const timeOf = (name: string, text: string | undefined) => {
    if (!text) return undefined;
    const timeMs = /^\d{4}-\d\d-\d\dT/.test(text) ? Date.parse(text) : NaN;
    if (Number.isNaN(timeMs)) throw new Error(`"${name}" must be a time like 2026-01-31T09:00:00Z`);
    return timeMs;
  };
  const [sinceMs, untilMs] = [timeOf("since", since), timeOf("until", until)];
  if ((sinceMs ?? -Infinity) > (untilMs ?? Infinity)) throw new Error('"since" is after "until"');
  return { prefix, user, sinceMs, untilMs };
}

/** Converts a time of the URL to the value of an input, which is in the local time zone. */
function toInput(text = ""): string {
  const time = new Date(text);
  if (Number.isNaN(time.getTime())) return "";
  return new Date(time.getTime() - time.getTimezoneOffset() * 60_000).toISOString().slice(0, 19);
}

function fromInput(value: string): string {
  return value && new Date(value).toISOString().replace(".000", "");
}

/** `searchAgain` is called if the user submits the filters that the URL has already. */
export function filterForm(params: Params, searchAgain: () => void): HTMLElement {
  const textInput = (value: string | undefined, placeholder: string) =>
    h("input.input.mono", { value: showKey(value ?? ""), placeholder, spellcheck: "false" });
  // An input shows seconds only if the URL has them.
  const stepOf = (value: string | undefined) => (Number(toInput(value).slice(17)) > 0 ? 1 : 60);
  const timeInput = (value: string | undefined) =>
    h("input.input", {
      type: "datetime-local",
      step: stepOf(value),
      value: toInput(value),
      max: "9999-12-31T00:00",
    });
  const [prefix, user] = [textInput(params.prefix, "All keys"), textInput(params.user, "Anyone")];
  const [since, until] = [timeInput(params.since), timeInput(params.until)];
  const onsubmit = (event: Event) => {
    event.preventDefault();
    const before = location.hash;
    navigate("changes", {
      prefix: parseKey(prefix.value),
      since: fromInput(since.value),
      until: fromInput(until.value),
      user: parseKey(user.value),
    });
    if (location.hash === before) searchAgain();
  };
  return h(
    "form.filters",
    { role: "search", onsubmit },
    h("label.field", {}, "Prefix", prefix),
    h("label.field", {}, "Since", since),
    h("label.field", {}, "Until", until),
    h("label.field", {}, "User", user),
    h("button.button.primary", { type: "submit" }, "Search"),
  );
}
