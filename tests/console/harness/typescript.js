// Enables imports of TypeScript files: node --import ./harness/typescript.js.

import { register } from "node:module";

register("./typescript_hooks.js", import.meta.url);
