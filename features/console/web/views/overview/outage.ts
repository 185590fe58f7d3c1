// Names the endpoints and the next step when none of them responds.

import { OtherClusterError } from "../../api/errors";
import type { Host } from "../../api/host";
import { manualHref } from "../../app/routes";
import { printable } from "../../lib/bytes";
import type { Cluster } from "../../model/cluster";
import { type Content, h } from "../../ui/dom";
import { badge, card, link } from "../../ui/widgets";

const PAGE = "docs/quorum-loss.md#start-the-stopped-members";

const NEXT_STEP: Record<Host["kind"], string> = {
  proxy:
    "Start the stopped members. A member that starts without a quorum does not respond until it " +
    "has one, so start all that still have their data. If they run, check their server logs and the endpoints.",
  member:
    "Start this member if it is stopped, or open the console of another member. A member that " +
    "starts without a quorum does not respond until it has one.",
};

export function outageCard({ outage, error }: Cluster, host: Host["kind"]): Content {
  if (outage.length === 0 || error instanceof OtherClusterError) return undefined;
  const failures = outage.map(({ endpoint, cause }) =>
    h("p", {}, printable(`${endpoint.replace(/:\/\/.*@/, "://***@")}: ${cause}`)),
  );
  const text = h(
    "div",
    {},
    failures,
    h("p.muted", {}, NEXT_STEP[host]),
    // A member that is down cannot serve the manual.
    host === "proxy" && h("p.small", {}, link(manualHref(PAGE), `Manual: ${PAGE}`)),
  );
  const item = h("li", {}, badge("critical", "critical"), text);
  return card("No endpoint responds", h("ul.findings", {}, item));
}
