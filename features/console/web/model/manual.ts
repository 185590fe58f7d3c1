// The manual of this version: its pages as Markdown tokens, their sections, and the targets of links.

import { marked } from "marked";

import { readJson, send } from "../api/transport";

export type Token = marked.Token;

export const INDEX_PAGE = "docs/README.md";

/** A heading with the tokens up to the next heading. */
export interface Section {
  readonly anchor: string;
  readonly depth: number;
  readonly title: string;
  readonly heading: readonly Token[];
  readonly body: Token[];
}

export interface ManualPage {
  /** The path in the source tree, such as "docs/space.md". */
  readonly path: string;
  readonly title: string;
  readonly sections: readonly Section[];
}

/** A paragraph, a code block, a list item or a table row. A search hit opens at a passage. */
export interface Passage {
  /** The lexer's object, by which the renderer identifies the passage's element. */
  readonly source: object;
  /** Only a row has more than one cell. */
  readonly cells: readonly (readonly Token[])[];
}

const ENTITIES: Partial<Record<string, string>> = {
  "&amp;": "&",
  "&lt;": "<",
  "&gt;": ">",
  "&quot;": '"',
  "&#39;": "'",
};

/** Returns the text of a token without children. The lexer escapes inline text for HTML. */
export function leafText(token: Token): string {
  if (token.type === "code") return token.text;
  if (token.type === "html") return token.raw.replace(/<!--[^]*?-->/g, "");
  if (!("text" in token)) return " ";
  return token.text.replace(/&#?\w+;/g, (entity) => ENTITIES[entity] ?? entity);
}

export function childrenOf(token: Token): readonly Token[] | undefined {
  return "tokens" in token ? token.tokens : undefined;
}

/** Returns the text without markup. */
export function plainText(tokens: readonly Token[]): string {
  const join = (parts: readonly { tokens: Token[] }[]) =>
    parts.map((part) => plainText(part.tokens) + " ").join("");
  const textOf = (token: Token) => {
    if (token.type === "table") return join([...token.header, ...token.rows.flat()]);
    if (token.type === "list") return " " + join(token.items);
    const children = childrenOf(token);
    const text = children ? plainText(children) : leafText(token);
    return token.type === "paragraph" || token.type === "code" ? text + " " : text;
  };
  return tokens.map(textOf).join("");
}

export function passagesOf({ body }: Section): Passage[] {
  return body.flatMap((token): Passage[] => {
    if (token.type === "space") return [];
    if (token.type === "list") {
      return token.items.map((item) => ({ source: item, cells: [item.tokens] }));
    }
    if (token.type !== "table") return [{ source: token, cells: [[token]] }];
    const rows = [token.header, ...token.rows];
    return rows.map((row) => ({ source: row, cells: row.map(({ tokens }) => tokens) }));
  });
}

/** Equals AnchorOf in tests/tidy/links.cc, which checks the links of all pages and messages. */
function anchorOf(heading: string): string {
  return heading
    .replace(/[A-Z]/g, (letter) => letter.toLowerCase())
    .replace(/[^\w \x80-\uffff-]/g, "")
    .replaceAll(" ", "-");
}

function parsePage(path: string, source: string): ManualPage {
  const sections: Section[] = [];
  const seen = new Map<string, number>();
  for (const token of marked.lexer(source, { gfm: true, mangle: false })) {
    if (token.type === "heading") {
      const base = anchorOf(token.text);
      const before = seen.get(base) ?? 0;
      seen.set(base, before + 1);
      const anchor = before === 0 ? base : `${base}-${before}`;
      const { depth, tokens: heading } = token;
      sections.push({ anchor, depth, title: plainText(heading), heading, body: [] });
    } else if (sections.length === 0) {
      sections.push({ anchor: "", depth: 1, title: path, heading: [], body: [token] });
    } else {
      sections.at(-1)?.body.push(token);
    }
  }
  return { path, title: sections[0]?.title ?? path, sections };
}

/** Resolves a relative link of the page `from`, and returns it as "PATH" or "PATH#ANCHOR". */
export function resolveLink(from: string, link: string): string | undefined {
  if (/^([a-z][\w+.-]*:|\/)/i.test(link)) return undefined;
  const [file = "", ...fragment] = link.split("#");
  const parts = from.split("/");
  if (file !== "") parts.pop();
  for (const part of file.split("/")) {
    if (part === "..") parts.pop();
    else if (part !== "" && part !== ".") parts.push(part);
  }
  return [parts.join("/"), ...fragment].join("#");
}

export class Manual {
  private readonly sources: ReadonlyMap<string, string>;
  private readonly parsed = new Map<string, ManualPage>();

  /** `sources` maps the path of each page to its Markdown. */
  constructor(sources: Record<string, string>) {
    this.sources = new Map(Object.entries(sources));
  }

  has(path: string): boolean {
    return this.sources.has(path);
  }

  page(path: string): ManualPage | undefined {
    const source = this.sources.get(path);
    if (source === undefined) return undefined;
    const page = this.parsed.get(path) ?? parsePage(path, source);
    this.parsed.set(path, page);
    return page;
  }

  pages(): ManualPage[] {
    return [...this.sources.keys()].flatMap((path) => this.page(path) ?? []);
  }
}

let loaded: Manual | undefined;

/** Downloads all pages once, so that they stay readable if the host fails afterwards. */
export async function loadManual(signal: AbortSignal): Promise<Manual> {
  const request = { url: "manual.json", signal, timeoutMs: 60_000 };
  loaded ??= new Manual(await send(request, readJson<Record<string, string>>));
  return loaded;
}
