// Compares two values in the best format that shows a difference, and names every part of them that
// this format does not compare.

import { size } from "../../lib/format";
import { DiffView } from "../../ui/diff";
import { h } from "../../ui/dom";
import { button } from "../../ui/widgets";
import { HIDDEN, MAX_HEX_BYTES, type Value, foldManagedFields } from "../../values/value";
import { FORMAT_NAMES } from "./inspect";

export interface DiffOptions {
  readonly reveal: boolean;
  /** Folds managedFields, unless nothing else has changed. */
  readonly fold?: boolean;
}

interface Comparison {
  readonly view: DiffView;
  readonly notes: readonly (string | false)[];
  /** Whether the view shows other text than is stored. */
  readonly isFormatted?: boolean;
}

export class ValueDiff {
  private isExact = false;
  private cached: { options: string; comparison: Comparison } | undefined;

  /** Undefined stands for no key. `redraw` must render `element` again. */
  constructor(
    readonly before: Value | undefined,
    readonly after: Value | undefined,
    private readonly redraw: () => void,
  ) {}

  element({ reveal, fold }: DiffOptions): HTMLElement {
    const options = [reveal, fold, this.isExact].join();
    if (this.cached?.options !== options) {
      this.cached = { options, comparison: this.compare({ reveal, fold }) };
    }
    const { view, notes, isFormatted } = this.cached.comparison;
    const toggle = () => {
      this.isExact = !this.isExact;
      this.redraw();
    };
    return h(
      "div.value-diff",
      { "data-key": "diff" },
      view.content(),
      h(
        "div.diff-notes",
        { "data-key": "notes" },
        h("p.muted.small", {}, [view.summary, ...notes].filter(Boolean).join(" ")),
        (this.isExact || isFormatted) &&
          button(this.isExact ? "Compare formatted text" : "Compare exact text", toggle),
      ),
    );
  }

  private compare({ reveal, fold }: DiffOptions): Comparison {
    const { before, after, redraw } = this;
    const values = [before, after].filter((value) => value !== undefined);
    const isMasked = !reveal && values.some(({ secret }) => secret);
    const shared = ((after ?? before)?.formats ?? []).filter((format) =>
      values.every(({ formats }) => formats.includes(format)),
    );
    const isText = shared.includes("text") && !isMasked;
    const truncated =
      values.some(({ byteLength }) => byteLength > MAX_HEX_BYTES) &&
      `Only the first ${size(MAX_HEX_BYTES)} are compared.`;
    const masked = isMasked && "Changes in the masked data are not shown.";
    for (const format of isText && this.isExact ? (["text"] as const) : shared) {
      // A Secret's other version can hold the same data without being recognized as a Secret.
      const textOf = (value: Value | undefined) =>
        value && isMasked && !value.secret ? HIDDEN : (value?.render(format, reveal) ?? "");
      const [old, current] = [textOf(before), textOf(after)];
      if (old === current) continue;
      const folded = fold && ([foldManagedFields(old), foldManagedFields(current)] as const);
      const isFolded = folded && folded[0] !== folded[1];
      const differs = (value: Value | undefined, text: string) =>
        value !== undefined && value.render("text", reveal) !== text;
      const isFormatted = isText && (differs(before, old) || differs(after, current));
      const notes = [
        masked,
        isFormatted &&
          `Formatting as ${FORMAT_NAMES[format]} hides changes of spacing, line endings and escapes.`,
        isFolded === true &&
          (folded[0] !== old || folded[1] !== current) &&
          "Changes in managedFields are not shown.",
        format === "hex" && truncated,
      ];
      const [from, to] = isFolded ? folded : [old, current];
      return { view: new DiffView(from, to, "", redraw), notes, isFormatted };
    }
    const equal = (text: string) => ({ view: new DiffView("", "", text, redraw), notes: [] });
    if (isMasked) return equal("There is no change outside of the masked data.");
    if (truncated && !isText) return equal(`${truncated} They are unchanged.`);
    return equal(values.length < 2 ? "The value is empty." : "The value is unchanged.");
  }
}
