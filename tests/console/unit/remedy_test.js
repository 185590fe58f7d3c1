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
