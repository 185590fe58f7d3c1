// An ESLint rule that rejects an import, even of a type, from which other imports lead back to the
// importing file. ESLint and typescript-eslint have no such rule.

import path from "node:path";
import ts from "typescript";

/** Returns the relative imports in `text`, each with its offset and the path of its source file. */
function importsOf(file, text) {
  return ts
    .preProcessFile(text)
    .importedFiles.filter(({ fileName }) => fileName.startsWith("."))
    .map(({ fileName, pos }) => ({ pos, file: path.join(path.dirname(file), `${fileName}.ts`) }));
}

const importsByFile = new Map();

/** Returns the files through which `from` imports `to`, including both, or undefined. */
function findChain(from, to, visited) {
  if (from === to) return [to];
  if (visited.has(from)) return undefined;
  visited.add(from);
  if (!importsByFile.has(from)) {
    importsByFile.set(from, importsOf(from, ts.sys.readFile(from) ?? ""));
  }
  for (const { file } of importsByFile.get(from)) {
    const rest = findChain(file, to, visited);
    if (rest) return [from, ...rest];
  }
  return undefined;
}

export const noImportCycle = {
  create: (context) => ({
    Program() {
      const { filename, sourceCode } = context;
      for (const { file, pos } of importsOf(filename, sourceCode.text)) {
        const chain = findChain(file, filename, new Set());
        if (!chain) continue;
        const names = [filename, ...chain].map((step) => path.basename(step));
        const message = `The imports form a cycle: ${names.join(" -> ")}.`;
        context.report({ loc: sourceCode.getLocFromIndex(pos), message });
      }
    },
  }),
};
