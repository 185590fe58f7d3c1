// Shows a value in the format of the user's choice. A secret stays masked until the user reveals it.

import { size } from "../../lib/format";
import type { Entry } from "../../model/keys";
import { CodeBox } from "../../ui/code";
import { h, render } from "../../ui/dom";
import { badge, button, copyButton, muted, notice, segmented } from "../../ui/widgets";
import { type Format, type Value, foldManagedFields } from "../../values/value";
import { FORMAT_NAMES } from "./inspect";

export function revealButton(isRevealed: boolean, toggle: () => void): HTMLElement {
  return button(isRevealed ? "Mask secret" : "Reveal secret", toggle, { glyph: "eye" });
}

export function foldButton(isFolded: boolean, toggle: () => void): HTMLElement {
  return button(isFolded ? "Show managedFields" : "Fold managedFields", toggle);
}

export class ValuePanel {
  private readonly toolbar = h("div");
  private readonly code = new CodeBox("Value", { editable: false });
  readonly element = h("div.value-panel", {}, this.toolbar, this.code.element);
  private chosenFormat: Format | undefined;
  private isFolded = true;
  isRevealed = false;

  /** `onToggle` is called when the user reveals or masks a secret. */
  constructor(private readonly onToggle: () => void) {}

  show(entry: Entry, value: Value): void {
    const format = value.formats.find((f) => f === this.chosenFormat) ?? value.formats[0] ?? "hex";
    const text = value.render(format, this.isRevealed);
    const choices = value.formats.map((choice) => [choice, FORMAT_NAMES[choice]] as const);
    const choose = (choice: Format) => {
      this.chosenFormat = choice;
      this.show(entry, value);
    };
    const toggleSecret = () => {
      this.isRevealed = !this.isRevealed;
      this.show(entry, value);
      this.onToggle();
    };
    const folded = value.label.startsWith("Kubernetes") ? foldManagedFields(text) : text;
    const toggleFold = () => {
      this.isFolded = !this.isFolded;
      this.show(entry, value);
    };
    render(
      this.toolbar,
      h(
        "div.toolbar",
        {},
        segmented("Format", choices, format, choose),
        (value.secret || !choices.some(([, name]) => name === value.label)) &&
          badge(value.label, value.secret ? "warning" : undefined),
        muted(size(entry.value.length)),
        h(
          "div.actions",
          {},
          folded !== text && foldButton(this.isFolded, toggleFold),
          value.secret && revealButton(this.isRevealed, toggleSecret),
          copyButton(text),
        ),
      ),
      value.note && notice("info", value.note),
    );
    this.code.show(this.isFolded ? folded : text, format);
  }
}
