// The last step of every change. It shows what the change will do, and applies it when the user
// confirms. If the key has changed meanwhile, nothing is written: the step shows the difference from
// the new state, and asks again. A write cannot be recalled, so the step stays open during it.

import { isEtcdError } from "../../api/errors";
import { count, hexId } from "../../lib/format";
import type { KeyWriter, WriteResult } from "../../model/key_writer";
import { type Change, type Entry, leaseExists, leaseToRestore } from "../../model/keys";
import { type Content, h, render } from "../../ui/dom";
import { explain } from "../../ui/states";
import { button, keyText, notice, toast } from "../../ui/widgets";
import { inspect } from "./inspect";
import { ValueDiff } from "./value_diff";
import { revealButton } from "./value_panel";

export interface ConfirmationOptions {
  /** The label of the confirming button, such as "Save". */
  readonly verb: string;
  /** A doubt about the new value. The user can confirm the change despite it. */
  readonly warning?: string;
  /** The message after the change, such as "The key was saved." */
  readonly done: string;
  readonly close: () => void;
  /** Returns to the previous step, if there is one. */
  readonly back?: () => void;
  readonly onApplied: () => void;
}

type Conflict = Extract<WriteResult, { kind: "conflict" }>;

function conflictText(base: Entry | undefined, { current, author }: Conflict): string {
  if (author !== "other") {
    const event = current ? `changed at revision ${count(current.modRevision)}` : "deleted";
    return author === "self"
      ? `Your earlier attempt was applied, and the key was ${event}.`
      : `The key was ${event}. Your earlier attempt may have been applied before that.`;
  }
  if (current === undefined) return "Another client has deleted the key.";
  const revision = `at revision ${count(current.modRevision)}`;
  return base
    ? `Another client has changed the key ${revision}.`
    : `The key exists already, and was last changed ${revision}.`;
}

function endedLeaseNotice(lease: string): HTMLElement {
  return notice(
    "warning",
    h("strong", {}, `The key's lease ${hexId(lease)} has expired or was revoked. `),
    "Without it, the key would never expire, and a lock would be held permanently. " +
      "To store the value without a lease, create it as a new key.",
  );
}

function writingNotice(): HTMLElement {
  const text = "The change is being written, and can no longer be cancelled.";
  return h("div", { role: "status" }, notice("info", text));
}

function guardText(change: Change): string {
  const { base, value } = change;
  if (base === undefined) {
    const lease = leaseToRestore(change);
    const attachment = lease === undefined ? "" : ` It gets its lease ${hexId(lease)} again.`;
    return `The key is created only if it does not exist.${attachment}`;
  }
  const lease = base.lease !== undefined && value !== undefined ? " It keeps its lease." : "";
  return `This applies only if the key is still at revision ${count(base.modRevision)}.${lease}`;
}

export class Confirmation {
  readonly element = h("div.stack");
  private diff: ValueDiff | undefined;
  private message: () => Content = () => undefined;
  private hasConflict = false;
  private hasLeaseEnded = false;
  private isBusy = true;
  private isSecret = false;
  private isRevealed = false;

  constructor(
    private readonly writer: KeyWriter,
    private change: Change,
    private readonly options: ConfirmationOptions,
  ) {
    void this.compare();
  }

  private async compare(): Promise<void> {
    const { key, base, value } = this.change;
    const before = base && (await inspect(key, base.value));
    const after = value === undefined ? undefined : await inspect(key, value);
    const redraw = () => {
      this.draw();
    };
    this.diff = (before ?? after) && new ValueDiff(before, after, redraw);
    this.isSecret = before?.secret === true || after?.secret === true;
    const lease = leaseToRestore(this.change);
    // If this request fails, the write itself reveals whether the lease has ended.
    this.hasLeaseEnded =
      lease !== undefined && !(await leaseExists(this.writer.client, lease).catch(() => true));
    this.isBusy = false;
    this.draw();
    // A key that is still pressed must not confirm the change.
    this.element.querySelector<HTMLElement>(".diff, button")?.focus();
  }

  private draw(): void {
    const { key, base, value } = this.change;
    const { verb, warning, close, back } = this.options;
    const { isWriting, isUncertain } = this.writer;
    const endedLease = this.hasLeaseEnded ? leaseToRestore(this.change) : undefined;
    const isPossible = (base !== undefined || value !== undefined) && endedLease === undefined;
    const isDoubtful = this.hasConflict || warning !== undefined;
    const isDestructive = value === undefined || isDoubtful;
    const label = isDoubtful ? `${verb} anyway` : verb;
    const confirm = h(
      "button.button",
      {
        type: "button",
        class: isDestructive ? "danger" : "primary",
        "aria-disabled": String(this.isBusy),
        // The second click of a double click must not confirm what the first one has revealed.
        onclick: ({ detail }) => {
          if (detail <= 1) void this.apply();
        },
      },
      label,
    );
    const leave = (text: string, action: () => void) =>
      button(text, action, { disabled: isWriting, "data-key": text });
    const toggleSecret = () => {
      this.isRevealed = !this.isRevealed;
      this.draw();
    };
    render(
      this.element,
      h("p.dialog-key", {}, keyText(key)),
      h("div", {}, isWriting ? writingNotice() : this.message()),
      h("div", {}, endedLease !== undefined && endedLeaseNotice(endedLease)),
      h("div", {}, warning !== undefined && notice("warning", warning)),
      this.diff?.element({ reveal: this.isRevealed }),
      isPossible && h("p.muted.small", {}, guardText(this.change)),
      h(
        "div.actions",
        {},
        this.isSecret && revealButton(this.isRevealed, toggleSecret),
        // Closing the dialog does not cancel an attempt whose outcome is unknown.
        leave(isUncertain ? "Close" : "Cancel", close),
        back && leave("Back", back),
        isPossible && confirm,
      ),
    );
  }

  private async apply(): Promise<void> {
    if (this.isBusy) return;
    this.isBusy = true;
    const { verb, done, close, onApplied } = this.options;
    const write = this.writer.apply(this.change);
    this.draw();
    try {
      const result = await write;
      if (result.kind === "conflict") {
        await this.showConflict(result);
        return;
      }
      close();
      const isRepeated = result.kind === "present" && this.change.value !== undefined;
      toast(isRepeated ? "The key already has this value." : done);
      onApplied();
    } catch (error) {
      this.hasLeaseEnded = isEtcdError(error, "requested lease not found");
      const [result, advice] = this.writer.isUncertain
        ? [
            "The change may or may not have been applied.",
            ` It can still take effect if you close this dialog. It is safe to ${verb.toLowerCase()} again.`,
          ]
        : ["Nothing was changed.", ""];
      this.message = () =>
        notice("critical", h("strong", {}, `${result} `), explain(error), advice);
      this.isBusy = false;
      this.draw();
    }
  }

  private async showConflict(conflict: Conflict): Promise<void> {
    const { current, author } = conflict;
    const text = conflictText(this.change.base, conflict);
    const result = author === "other" ? "Nothing was changed. " : "This attempt changed nothing. ";
    const advice = current ? " Below is the effect on its current value." : "";
    this.hasConflict = author !== "self";
    const tone = this.hasConflict ? "critical" : "info";
    this.message = () => notice(tone, h("strong", {}, result), text, advice);
    const { base, formerLease } = this.change;
    this.change = { ...this.change, base: current, formerLease: base?.lease ?? formerLease };
    await this.compare();
  }
}
