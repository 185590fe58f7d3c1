// Folds metadata.managedFields, the record of who manages each field. It can be longer than the rest
// of an object.

/** The lines of the field in the layouts of printYaml and printJson. */
const LAYOUTS = [
  { parent: "metadata:", sibling: /^(?: |$)/, head: "  managedFields:", body: /^ {2}[- ]/ },
  {
    parent: '  "metadata": {',
    sibling: /^ {4}/,
    head: '    "managedFields": [',
    body: /^ {4}[ \]]/,
  },
];

/** Returns the text itself if it has no such field. */
export function foldManagedFields(text: string): string {
  if (!text.includes("managedFields")) return text;
  const lines = text.split("\n");
  for (const { parent, sibling, head, body } of LAYOUTS) {
    const start = lines.indexOf(parent);
    const first = lines.indexOf(head, start);
    if (start < 0 || first < 0) continue;
    if (!lines.slice(start + 1, first).every((line) => sibling.test(line))) continue;
    let end = first + 1;
    while (body.test(lines[end] ?? "")) end++;
    const comma = lines[end - 1] === "    ]," ? "," : "";
    const folded = `${head.replace(/ \[$/, "")} […]${comma}`;
    return [...lines.slice(0, first), folded, ...lines.slice(end)].join("\n");
  }
  return text;
}
