// Indents YAML by two spaces for each level. It moves whole lines, so comments, anchors and the
// spelling of scalars are kept. It does not parse, so the caller must compare the documents.

/** The column of an open collection, before and after. */
interface Level {
  readonly from: number;
  readonly to: number;
}

const TOP: Level = { from: 0, to: 0 };
const LIST_DASH = /^- +(?=\S)/;
const BLOCK_HEADER = /(?:^|\s)[|>][+-]?(?:\s+#.*)?$/;

class Indenter {
  private readonly levels: Level[] = [];
  /** The block scalar that is open. All of its lines move by the same number of columns. */
  private block: { owner: Level; shift?: number } | undefined;

  line(line: string): string {
    const column = line.search(/[^ ]|$/);
    const body = line.slice(column);
    const { block } = this;
    if (block && (body === "" || column > block.owner.from)) {
      if (body !== "") block.shift ??= block.owner.to + 2 - column;
      return line && " ".repeat(Math.max(0, column + (block.shift ?? -column))) + body;
    }
    this.block = undefined;
    if (body.trim() === "") return "";
    const text = body.trimEnd();
    return text.startsWith("#")
      ? " ".repeat(this.levelAt(column).to) + text
      : this.node(column, text);
  }

  /** Returns the open level at the column, or a new one. */
  private levelAt(column: number): Level {
    const outer = this.levels.filter(({ from }) => from <= column).pop() ?? TOP;
    return outer.from === column ? outer : { from: column, to: outer.to + 2 };
  }

  private open(level: Level): void {
    while ((this.levels.at(-1)?.from ?? -1) >= level.from) this.levels.pop();
    this.levels.push(level);
  }

  private node(column: number, text: string): string {
    let level = this.levelAt(column);
    let [list, start, rest] = [level, " ".repeat(level.to), text];
    this.open(level);
    for (let dash = LIST_DASH.exec(rest); dash; dash = LIST_DASH.exec(rest)) {
      [list, level] = [level, { from: level.from + dash[0].length, to: level.to + 2 }];
      [start, rest] = [`${start}- `, rest.slice(dash[0].length)];
      this.open(level);
    }
    if (BLOCK_HEADER.test(rest)) this.block = { owner: /^[|>]/.test(rest) ? list : level };
    return start + rest;
  }
}

export function indentYaml(text: string): string {
  const indenter = new Indenter();
  return text
    .split("\n")
    .map((line) => indenter.line(line))
    .join("\n");
}
