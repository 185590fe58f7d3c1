// The ESLint rules of the console's source and tests. Paths are relative to the repository's root,
// where tests/console/run starts ESLint.

import { fileURLToPath } from "node:url";
import js from "@eslint/js";
import globals from "globals";
import typescript from "typescript-eslint";
import { noImportCycle } from "./harness/import_cycles.js";

// Keys, values and names are users' text, so the source never hands a string to the HTML parser.
const htmlSinks = [
  "innerHTML",
  "outerHTML",
  "srcdoc",
  "insertAdjacentHTML",
  "setHTML",
  "setHTMLUnsafe",
  "parseHTML",
  "parseHTMLUnsafe",
  "createContextualFragment",
  "parseFromString",
  "execCommand",
  "writeln",
].join("|");
const message = "Do not parse strings as HTML or code. Create elements and set textContent.";
const forbiddenSyntax = [
  `Identifier[name=/^(${htmlSinks})$/]`,
  `Literal[value=/^(${htmlSinks})$/]`,
  `TemplateElement[value.cooked=/^(${htmlSinks})$/]`,
  "MemberExpression[property.name='write'][object.name='document']",
  "MemberExpression[property.name='write'][object.property.name=/^(d|.+D)ocument$/]",
  "CallExpression[callee.property.name='setAttribute'][arguments.0.value=/^on/i]",
  "CallExpression[callee.property.name='createElement'][arguments.0.value=/^script$/i]",
].map((selector) => ({ selector, message }));

export default [
  js.configs.recommended,
  {
    linterOptions: { reportUnusedDisableDirectives: "error" },
    rules: { eqeqeq: "error", "no-var": "error", "prefer-const": "error" },
  },
  ...typescript.config({
    files: ["features/console/web/**/*.ts"],
    extends: [typescript.configs.strictTypeChecked],
    plugins: { kvorum: { rules: { "no-import-cycle": noImportCycle } } },
    languageOptions: {
      globals: globals.browser,
      parserOptions: {
        project: "tsconfig.json",
        tsconfigRootDir: fileURLToPath(new URL("../../features/console/web", import.meta.url)),
      },
    },
    rules: {
      "kvorum/no-import-cycle": "error",
      "no-eval": "error",
      "no-new-func": "error",
      "no-script-url": "error",
      "no-restricted-syntax": ["error", ...forbiddenSyntax],
      "@typescript-eslint/no-confusing-void-expression": ["error", { ignoreArrowShorthand: true }],
      "@typescript-eslint/restrict-template-expressions": [
        "error",
        {
          allowNumber: true,
          allowAny: false,
          allowBoolean: false,
          allowNullish: false,
          allowRegExp: false,
        },
      ],
    },
  }),
  {
    // The functions that tests pass to page.evaluate() run in the browser.
    files: ["**/*.js", "tests/console/**/*.ts"],
    languageOptions: { globals: { ...globals.node, ...globals.browser } },
  },
];
