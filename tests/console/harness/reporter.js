// A reporter for node:test. It prints results in the format of `go test -v`, which
// .ci/failures.awk reads, and ends with the line "N passed, N failed, N retried".

import { basename, resolve } from "node:path";
import { inspect } from "node:util";

// Returns true if the result is that of a whole file, which is named by its relative path.
function isFile({ file, name }) {
  return resolve(name) === file;
}

function testName({ file = "", name }) {
  if (isFile({ file, name })) return basename(file, ".js");
  return `${basename(file, ".js")}/${name}`.replace(/\s/g, "_");
}

function resultLine(result, test) {
  return `--- ${result}: ${testName(test)} (${(test.details.duration_ms / 1000).toFixed(2)}s)\n`;
}

function failureText(test) {
  const { error } = test.details;
  return `=== NAME ${testName(test)}\n${inspect(error.cause ?? error)}\n${resultLine("FAIL", test)}`;
}

export default async function* report(events) {
  let passed = 0;
  let failed = 0;
  for await (const { type, data } of events) {
    if (type === "test:stdout" || type === "test:stderr") {
      yield data.message;
    } else if (type === "test:diagnostic" && data.file) {
      yield `    ${data.message}\n`;
    } else if (type === "test:fail" && data.details.error.failureType !== "subtestsFailed") {
      failed++;
      yield failureText(data);
    } else if (type === "test:pass" && data.details.type !== "suite" && !isFile(data)) {
      if (data.skip) {
        yield `--- SKIP: ${testName(data)} (${data.skip})\n`;
      } else {
        passed++;
        yield resultLine("PASS", data);
      }
    }
  }
  if (passed + failed === 0) {
    yield "console: no test ran\n";
    failed = 1;
  }
  if (failed > 0) process.exitCode = 1;
  yield `${passed} passed, ${failed} failed, 0 retried\n`;
}
