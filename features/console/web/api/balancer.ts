// Repeats a request that a load balancer has given to a member that cannot serve it. The page
// cannot choose the member, but another connection usually leads to another one.

import { ConnectionError, isLearnerError } from "./errors";
import { readConfig } from "./host";

const MAX_ATTEMPTS = 4;

/**
 * Runs `attempt` again if a learner has rejected it, which has no effect on the cluster. After a
 * failed connection, the outcome is unknown, so it does that only if `isRepeatable` is set.
 */
export async function withOtherBackends<T>(
  attempt: () => Promise<T>,
  isRepeatable = true,
): Promise<T> {
  for (let failures = 1; failures < MAX_ATTEMPTS; failures++) {
    try {
      return await attempt();
    } catch (error) {
      if (isLearnerError(error)) occupyConnections(failures);
      else if (!isRepeatable || !(error instanceof ConnectionError)) throw error;
    }
  }
  return attempt();
}

/** A browser reuses its most recent connections first, and a page cannot close them. */
function occupyConnections(count: number): void {
  for (let i = 0; i < count; i++) readConfig().catch(() => undefined);
}
