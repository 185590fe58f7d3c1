// LockSearch finds the names that may be those of locks or elections, and that contain a text.
// A contender's key ends in its lease's ID, so a search of the keys' names finds them.

import type { Client } from "../api/client";
import { backOffMs } from "../lib/async";
import type { Bytes } from "../lib/bytes";
import type { RangeSet } from "../lib/ranges";
import { KeySearch } from "./key_search";

/** The IDs that members choose have more digits. A shorter suffix is usually not an ID. */
const LEASE_SUFFIX = /\/[0-9a-f]{12,16}$/;

export class LockSearch {
  private search: KeySearch;
  private notBefore: number | undefined;

  constructor(
    client: Client,
    readable: RangeSet,
    private readonly text: Bytes,
  ) {
    const accepts = (key: Bytes) => LEASE_SUFFIX.test(key);
    this.search = new KeySearch(client, readable, text, accepts);
  }

  /** False if there were too many keys to search them all, or to do so repeatedly. */
  get isExhaustive(): boolean {
    return this.search.isComplete && this.search.isRepeatable;
  }

  /** Returns the text itself first, so that a full name is found among any number of keys. */
  async names(signal: AbortSignal): Promise<Bytes[]> {
    const start = performance.now();
    if (this.notBefore === undefined) {
      await this.search.run(signal, () => undefined);
      this.notBefore = performance.now() + backOffMs(start);
    } else if (this.search.isRepeatable && start >= this.notBefore) {
      this.search = await this.search.repeat(signal);
      this.notBefore = performance.now() + backOffMs(start);
    }
    const found = this.search.matches.map((key) => key.replace(LEASE_SUFFIX, ""));
    return [...new Set([this.text, this.text.replace(/\/$/, ""), ...found])];
  }
}
