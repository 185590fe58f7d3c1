// The findings of `kvorumctl status`, each with its remedy.

import { printable } from "../../lib/bytes";
import type { Finding } from "../../model/report";
import { type Content, h } from "../../ui/dom";
import { badge, card } from "../../ui/widgets";

/** A remedy has its commands in backticks. */
function withCommands(text: string): Content {
  return printable(text)
    .split("`")
    .map((part, i) => (i % 2 === 1 ? h("code", {}, part) : part));
}

/** The remedies are written for kvorumctl, so the page has to explain its flag. */
function forBrowser(remedy: string): string {
  return remedy.includes("--endpoints")
    ? `${remedy} To choose addresses, open the console with \`kvorumctl console --endpoints\`.`
    : remedy;
}

function findingItem({ severity, summary, remedy, docs }: Finding): HTMLElement {
  return h(
    "li",
    {},
    badge(severity, severity === "notice" ? "info" : severity),
    h(
      "div",
      {},
      h("p", {}, printable(summary)),
      h("p.muted", {}, withCommands(forBrowser(remedy)), " See ", h("span.mono", {}, docs), "."),
    ),
  );
}

export function findingsCard(findings: readonly Finding[]): Content {
  return findings.length > 0 && card("Findings", h("ul.findings", {}, findings.map(findingItem)));
}
