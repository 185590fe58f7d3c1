// Adapts the remedies, which are written for `kvorumctl status`, to the console.

import type { Host } from "../api/host";
import type { Finding } from "./report";

const WITHOUT_ENDPOINTS: Partial<Record<string, string>> = {
  "member-unreachable":
    "Start the member if it is stopped. If it runs, check its server log and the network between the members.",
};

/** Only `kvorumctl console` has --endpoints. A member reaches the others through their peer ports. */
export function remedyOf({ code, remedy }: Finding, host: Host["kind"]): string {
  if (!remedy.includes("--endpoints")) return remedy;
  if (host === "proxy") return remedy.replace("--endpoints", "`kvorumctl console --endpoints`");
  return WITHOUT_ENDPOINTS[code] ?? "Open the console of another voting member.";
}
