// Finds the key that takes the most space, for the finding `key-history-large`. That scans a
// member's key index, so the result is reused while the database's size stays about the same.

import type { Client } from "../api/client";
import { type DescribeResponse, type KeyUsage, type StatusResponse, int } from "../api/messages";
import type { RequestOptions } from "../api/transport";

const MAX_AGE_MS = 60_000;
/** A change of this share of the quota, as by a compaction, outdates the result. */
const MAX_CHANGE = 0.05;

interface Candidate {
  endpoint?: string;
  status?: StatusResponse;
  describe?: DescribeResponse;
  largest_key?: KeyUsage;
}

/** Like MayHaveLargeHistory in features/health/cluster_view.h. */
function mayHaveLargeHistory(status: StatusResponse | undefined): boolean {
  const quota = int(status?.dbSizeQuota);
  return quota > 0 && int(status?.dbSizeInUse) >= quota / 2;
}

export class LargestKey {
  private last: { key: KeyUsage | undefined; time: number; share: number } | undefined;

  constructor(private readonly client: Client) {}

  /** Sets `largest_key` in one of the members, if half of its quota is in use. */
  async addTo(members: readonly Candidate[], options: RequestOptions): Promise<void> {
    const member = members.find(
      ({ status, describe }) => describe?.may_read_all_keys && mayHaveLargeHistory(status),
    );
    if (member?.endpoint === undefined) return;
    const share = int(member.status?.dbSizeInUse) / int(member.status?.dbSizeQuota);
    const time = performance.now();
    if (
      this.last === undefined ||
      time - this.last.time > MAX_AGE_MS ||
      Math.abs(share - this.last.share) > MAX_CHANGE
    ) {
      const request = { limit: 1, top_keys: 1, serializable: true };
      // As in `kvorumctl status`, a failed scan does not fail the survey.
      const usage = await this.client
        .callMember(member.endpoint, "kvorum/usage", request, options)
        .catch(() => undefined);
      this.last = { key: usage?.largest_keys?.[0], time, share };
    }
    member.largest_key = this.last.key;
  }
}
