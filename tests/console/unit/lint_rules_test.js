// Checks that the ESLint configuration rejects HTML sinks and import cycles in the console's source.

import assert from "node:assert/strict";
import { test } from "node:test";
import { ESLint } from "eslint";
import typescript from "typescript-eslint";
import config from "../eslint.config.js";

const eslint = new ESLint({
  overrideConfigFile: true,
  overrideConfig: [...config, typescript.configs.disableTypeChecked],
});

async function violatedRules(statement) {
  const code = `export function f(e: HTMLElement, s: string) { console.log(e, s); ${statement}; }`;
  const filePath = "features/console/web/example.ts";
  const [{ messages }] = await eslint.lintText(code, { filePath });
  return messages.map((message) => message.ruleId);
}

test("the source may set text", async () => {
  assert.deepEqual(await violatedRules("e.textContent = s; e.setAttribute('title', s)"), []);
});

test("the source may not parse strings as HTML", async () => {
  for (const statement of [
    "e.innerHTML = s",
    "e['outerHTML'] = s",
    "Object.assign(e, { innerHTML: s })",
    "e.insertAdjacentHTML('beforeend', s)",
    "e.setAttribute('onclick', s)",
    "e.setAttribute('srcdoc', s)",
    "document.write(s)",
    "e.ownerDocument.write(s)",
    "new DOMParser().parseFromString(s, 'text/html')",
  ]) {
    assert.ok((await violatedRules(statement)).includes("no-restricted-syntax"), statement);
  }
});

test("the source may not run strings as code", async () => {
  assert.deepEqual(await violatedRules("window.eval(s)"), ["no-eval"]);
  assert.deepEqual(await violatedRules("new Function(s)"), ["no-new-func"]);
});

test("imports may not form a cycle", async () => {
  const messagesIfErrorsImports = async (name) => {
    const filePath = "features/console/web/api/errors.ts";
    const [{ messages }] = await eslint.lintText(`export type * from "${name}";`, { filePath });
    return messages.map(({ message }) => message);
  };
  assert.deepEqual(await messagesIfErrorsImports("../lib/async"), []);
  assert.deepEqual(await messagesIfErrorsImports("./host"), [
    "The imports form a cycle: errors.ts -> host.ts -> transport.ts -> errors.ts.",
  ]);
});
