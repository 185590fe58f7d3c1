// Applies the changes of one dialog, and remembers those whose response was lost. A later attempt
// conflicts with such a change if it was applied, and must not attribute it to another client.

import type { Client } from "../api/client";
import { Code, hasCode, isTemporary, messageOf } from "../api/errors";
import { type Change, type Entry, applyChange, leaseToRestore } from "./keys";

export type WriteResult =
  /** "present" means that the key was already in the state that the change would have produced. */
  | { kind: "applied" | "present" }
  /** `author` made the change that led to `current`. */
  | { kind: "conflict"; current: Entry | undefined; author: "self" | "other" | "unknown" };

/** Returns false if the error proves that the write had no effect. */
function mayHaveApplied(error: unknown): boolean {
  const isRejected = /HTTP status 4\d\d/.test(messageOf(error));
  return isTemporary(error) || (hasCode(error, Code.unknown) && !isRejected);
}

/** Returns true if exactly one put lies between the two states. */
function isNextVersion(base: Entry | undefined, current: Entry | undefined): boolean {
  if (base === undefined) return current?.version === 1;
  return current?.createRevision === base.createRevision && current.version === base.version + 1;
}

function isResultOf(change: Change, current: Entry | undefined): boolean {
  if (change.value === undefined) return current === undefined;
  return (
    current?.value === change.value &&
    current.lease === (change.base?.lease ?? leaseToRestore(change)) &&
    isNextVersion(change.base, current)
  );
}

export class KeyWriter {
  private readonly unconfirmed: Change[] = [];
  isWriting = false;

  constructor(readonly client: Client) {}

  /** Whether a failed attempt may have been applied, or may still be. */
  get isUncertain(): boolean {
    return this.unconfirmed.length > 0;
  }

  async apply(change: Change): Promise<WriteResult> {
    this.isWriting = true;
    try {
      const outcome = await applyChange(this.client, change);
      return outcome.applied ? { kind: "applied" } : this.explain(change, outcome.current);
    } catch (error) {
      if (mayHaveApplied(error)) this.unconfirmed.push(change);
      throw error;
    } finally {
      this.isWriting = false;
    }
  }

  private explain(change: Change, current: Entry | undefined): WriteResult {
    const earlier = this.unconfirmed.filter(({ key }) => key === change.key);
    // A browser repeats a request by itself if a reused connection closes without a response, so
    // even the first put can conflict with itself.
    if (isResultOf(change, current) && (current !== undefined || earlier.length > 0)) {
      return { kind: "present" };
    }
    if (earlier.some((attempt) => isResultOf(attempt, current))) {
      return { kind: "conflict", current, author: "self" };
    }
    const isOther = earlier.every(({ base }) => base && isNextVersion(base, current));
    return { kind: "conflict", current, author: isOther ? "other" : "unknown" };
  }
}
