import assert from "node:assert/strict";
import { test } from "node:test";
import { remedyOf } from "../../../features/console/web/model/remedy.ts";

test("a remedy names --endpoints only if the console has that flag", () => {
  for (const code of ["member-unreachable", "members-unknown"]) {
    const finding = { code, remedy: "Add an address to --endpoints." };
    assert.doesNotMatch(remedyOf(finding, "member"), /--endpoints/);
    assert.match(remedyOf(finding, "proxy"), /`kvorumctl console --endpoints`/);
    assert.equal(remedyOf({ code, remedy: "Replace it." }, "member"), "Replace it.");
  }
});

test("a member's page keeps the sentences around the one that names --endpoints", () => {
  const remedy =
    "Start the member if it is stopped. If it runs, check its server log, or add an address that " +
    "works from here to --endpoints. Do not replace it, because it may hold the only copy.";
  assert.equal(
    remedyOf({ code: "member-unreachable", remedy }, "member"),
    "Start the member if it is stopped. If it runs, check its server log and the network between " +
      "the members. Do not replace it, because it may hold the only copy.",
  );
});
