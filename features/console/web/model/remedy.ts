// Adapts the remedies, which are written for `kvorumctl status`, to the console.

import type { Host } from "../api/host";
import type { Finding } from "./report";

/** Replaces the advice in one sentence. A member reaches the others through their peer ports. */
function withoutEndpoints(sentence: string, code: string): string {
  if (!sentence.includes("--endpoints")) return sentence;
  if (code !== "member-unreachable") return "Open the console of another voting member.";
  return sentence.startsWith("If it runs")
    ? "If it runs, check its server log and the network between the members."
    : "Check the network between the members.";
}

/** Only `kvorumctl console` has --endpoints. The sentences that do not name it stay as they are. */
export function remedyOf({ code, remedy }: Finding, host: Host["kind"]): string {
  if (host === "proxy") return remedy.replaceAll("--endpoints", "`kvorumctl console --endpoints`");
  return remedy
    .split(/(?<=\.) /)
    .map((sentence) => withoutEndpoints(sentence, code))
    .join(" ");
}
