// The last step of every change. It shows what the change will do, and applies it when the user
// confirms. If the key has changed meanwhile, nothing is written: the step shows the difference from
// the new state, and asks again.

import type { Client } from "../../api/client";
import { isEtcdError, isTemporary } from "../../api/errors";
import { count, hexId } from "../../lib/format";
import {
  type Change,
  type Entry,
  applyChange,
  leaseExists,
  leaseToRestore,
} from "../../model/keys";
import { type Content, h, render } from "../../ui/dom";
import { explain } from "../../ui/states";
import { keyText, notice } from "../../ui/widgets";
import { inspect, valueDiff } from "./inspect";
import { revealButton } from "./value_panel";

export interface ConfirmationOptions {
  /** The label of the confirming button, such as "Save". */
  readonly verb: string;
  /** A doubt about the new value. The user can confirm the change despite it. */
  readonly warning?: string;
  readonly otherActions: () => Content;
  readonly onApplied: () => void;
}

function conflictText(base: Entry | undefined, current: Entry | undefined): string {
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
  private diff: () => Content = () => undefined;
  private message: () => Content = () => undefined;
  private hasConflict = false;
  private hasLeaseEnded = false;
  private isBusy = true;
  private isSecret = false;
  private isRevealed = false;

  constructor(
    private readonly client: Client,
    private change: Change,
    private readonly options: ConfirmationOptions,
  ) {
    void this.compare();
  }

  private async compare(): Promise<void> {
    const { key, base, value } = this.change;
    const before = base && (await inspect(key, base.value));
    const after = value === undefined ? undefined : await inspect(key, value);
    this.diff = () => (before ?? after) && valueDiff(before, after, { reveal: this.isRevealed });
    this.isSecret = before?.secret === true || after?.secret === true;
    const lease = leaseToRestore(this.change);
    // If this request fails, the write itself reveals whether the lease has ended.
    this.hasLeaseEnded =
      lease !== undefined && !(await leaseExists(this.client, lease).catch(() => true));
    this.isBusy = false;
    this.draw();
    // A key that is still pressed must not confirm the change.
    this.element.querySelector<HTMLElement>(".diff, button")?.focus();
  }

  private draw(): void {
    const { key, base, value } = this.change;
    const { verb, warning } = this.options;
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
    const toggleSecret = () => {
      this.isRevealed = !this.isRevealed;
      this.draw();
    };
    render(
      this.element,
      h("p.dialog-key", {}, keyText(key)),
      h("div", {}, this.message()),
      h("div", {}, endedLease !== undefined && endedLeaseNotice(endedLease)),
      h("div", {}, warning !== undefined && notice("warning", warning)),
      this.diff(),
      isPossible && h("p.muted.small", {}, guardText(this.change)),
      h(
        "div.actions",
        {},
        this.isSecret && revealButton(this.isRevealed, toggleSecret),
        this.options.otherActions(),
        isPossible && confirm,
      ),
    );
  }

  private async apply(): Promise<void> {
    if (this.isBusy) return;
    this.isBusy = true;
    this.draw();
    try {
      const outcome = await applyChange(this.client, this.change);
      if (outcome.applied) this.options.onApplied();
      else await this.showConflict(outcome.current);
    } catch (error) {
      this.hasLeaseEnded = isEtcdError(error, "requested lease not found");
      const result = isTemporary(error)
        ? "The change may or may not have been applied."
        : "Nothing was changed.";
      this.message = () => notice("critical", h("strong", {}, `${result} `), explain(error));
      this.isBusy = false;
      this.draw();
    }
  }

  private async showConflict(current: Entry | undefined): Promise<void> {
    const text = conflictText(this.change.base, current);
    const advice = current ? " Below is the effect on its current value." : "";
    this.message = () => notice("critical", h("strong", {}, "Nothing was changed. "), text, advice);
    this.hasConflict = true;
    const { base, formerLease } = this.change;
    this.change = { ...this.change, base: current, formerLease: base?.lease ?? formerLease };
    await this.compare();
  }
}
