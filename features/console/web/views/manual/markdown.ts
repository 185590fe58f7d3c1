// Turns a page's Markdown tokens into elements. It does not use the library's renderer, which
// returns a string of HTML, so HTML in a page is shown as text.

import type { marked } from "marked";

import { manualHref } from "../../app/routes";
import {
  type Manual,
  type ManualPage,
  type Section,
  type Token,
  childrenOf,
  leafText,
  resolveLink,
} from "../../model/manual";
import { type Content, h } from "../../ui/dom";
import { link, muted } from "../../ui/widgets";

/** The images that features/console/CMakeLists.txt embeds. */
const EMBEDDED_IMAGE = /^docs\/images\/[^/]+\.svg$/;
/** The view has the h1. */
const HEADINGS = ["h2", "h3", "h4", "h5"] as const;
const WRAPPERS = { paragraph: "p", blockquote: "blockquote", strong: "strong", em: "em" } as const;

class PageRenderer {
  readonly elements = new Map<object, HTMLElement>();

  constructor(
    private readonly manual: Manual,
    private readonly path: string,
  ) {}

  section({ anchor, depth, heading, body }: Section): Content {
    const attributes = { "data-anchor": anchor, tabindex: -1 };
    return [
      heading.length > 0 && h(HEADINGS[depth - 1] ?? "h6", attributes, this.all(heading)),
      this.all(body),
    ];
  }

  private all(tokens: readonly Token[]): Content {
    return tokens.map((token) => this.remember(token, this.token(token)));
  }

  private remember(source: object, content: Content): Content {
    if (content instanceof HTMLElement) this.elements.set(source, content);
    return content;
  }

  private token(token: Token): Content {
    switch (token.type) {
      case "paragraph":
      case "blockquote":
      case "strong":
      case "em":
        return h(WRAPPERS[token.type], {}, this.all(token.tokens));
      case "del":
        // Pages use "~" for approximate figures and home directories, not to strike text out.
        return token.raw;
      case "code":
        return h("pre", { tabindex: 0 }, token.text);
      case "codespan":
        return h("code", {}, leafText(token));
      case "list":
        return h(
          token.ordered ? "ol" : "ul",
          { start: token.ordered && token.start },
          token.items.map((item) => this.remember(item, h("li", {}, this.all(item.tokens)))),
        );
      case "table":
        return this.table(token);
      case "link":
        return this.link(token.href, this.all(token.tokens));
      case "image":
        return this.image(token.href, leafText(token));
      case "br":
      case "hr":
        return h(token.type);
      default: {
        const children = childrenOf(token);
        return children ? this.all(children) : leafText(token);
      }
    }
  }

  private table({ header, rows, align }: marked.Tokens.Table): HTMLElement {
    const kind = (i: number) => align[i] === "right" && "number";
    const head = header.map(({ tokens }, i) =>
      h("th", { scope: "col", class: kind(i) }, this.all(tokens)),
    );
    const body = rows.map((row) =>
      this.remember(
        row,
        h(
          "tr",
          {},
          row.map(({ tokens }, i) =>
            h("td", { class: kind(i), "data-title": head[i]?.textContent }, this.all(tokens)),
          ),
        ),
      ),
    );
    return h(
      "div.table-frame",
      { tabindex: 0 },
      h(
        "table",
        {},
        h("thead", {}, this.remember(header, h("tr", {}, head))),
        h("tbody", {}, body),
      ),
    );
  }

  private link(href: string, text: Content): Content {
    if (/^https?:\/\//.test(href)) {
      return h("a", { href, target: "_blank", rel: "noreferrer" }, text);
    }
    const target = resolveLink(this.path, href);
    if (target === undefined) return text;
    const [file = ""] = target.split("#");
    if (this.manual.has(file)) return link(manualHref(target), text);
    return [text, muted(` (${file} in the source tree)`)];
  }

  private image(href: string, alt: string): HTMLElement {
    const src = resolveLink(this.path, href) ?? "";
    return EMBEDDED_IMAGE.test(src) ? h("img", { src, alt }) : muted(`[Picture omitted: ${alt}]`);
  }
}

export interface RenderedPage {
  /** Each heading has its anchor in the attribute data-anchor. */
  readonly article: HTMLElement;
  /** Maps the source of each Passage to its element. */
  readonly elements: ReadonlyMap<object, HTMLElement>;
}

export function renderPage(manual: Manual, page: ManualPage): RenderedPage {
  const renderer = new PageRenderer(manual, page.path);
  const sections = page.sections.map((section) => renderer.section(section));
  const article = h("article.card.prose", { "aria-label": page.title }, sections);
  return { article, elements: renderer.elements };
}
