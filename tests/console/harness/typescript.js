// Lets a test import a TypeScript file of features/console/web: node --import ./harness/typescript.js.
// Debian's esbuild bundles the file with everything that it imports, as in the build. Two imported
// files therefore have separate copies of the modules that they share.

import { execFileSync } from "node:child_process";
import { registerHooks } from "node:module";
import { fileURLToPath } from "node:url";

function load(url, context, nextLoad) {
  if (!url.endsWith(".ts")) return nextLoad(url, context);
  const flags = ["--bundle", "--format=esm", "--target=es2020", "--loader:.css=empty"];
  const source = execFileSync(
    "esbuild",
    [fileURLToPath(url), ...flags, "--sourcemap=inline", "--source-root=" + process.cwd() + "/"],
    { env: { ...process.env, NODE_PATH: "/usr/share/nodejs" }, maxBuffer: 64 << 20 },
  );
  return { format: "module", source, shortCircuit: true };
}

registerHooks({ load });
