// The manual, with its search. It needs neither a login nor a member.
//
// URL parameters: `page` (a path such as docs/space.md), `section` (an anchor) and `match` (the
// index of a passage in that section), or `search`.

import { type Params, href, manualHref, parseRoute } from "../../app/routes";
import type { View } from "../../app/view";
import { fromText, toText } from "../../lib/bytes";
import { count } from "../../lib/format";
import {
  INDEX_PAGE,
  type Manual,
  type ManualPage,
  loadManual,
  passagesOf,
} from "../../model/manual";
import { MAX_QUERY_CHARACTERS } from "../../model/manual_query";
import { type Hit, searchManual } from "../../model/manual_search";
import { h } from "../../ui/dom";
import { empty, explain, loading } from "../../ui/states";
import { button, link, pageHeader, searchForm, searchInput } from "../../ui/widgets";
import { type RenderedPage, renderPage } from "./markdown";
import { ScrollMemory } from "./scroll_memory";

const TYPING_PAUSE_MS = 200;
const MAX_HITS = 40;

function hitItem({ page, section, passage, excerpt }: Hit): HTMLElement {
  const isFirst = section === page.sections[0];
  const target = href("manual", {
    page: fromText(page.path),
    section: isFirst && passage === undefined ? undefined : fromText(section.anchor),
    match: passage?.toString(),
  });
  const parts = excerpt.map((part, i) => (i % 2 === 1 ? h("mark", {}, part) : part));
  return h(
    "li",
    {},
    link(target, isFirst ? page.title : `${page.title} › ${section.title}`),
    h("p.muted", {}, parts),
  );
}

function searchResults(manual: Manual, query: string): HTMLElement {
  const { hits, total } = searchManual(manual, query, MAX_HITS);
  if (total === 0) return empty("search", "No section contains any of these words");
  const shown = total > hits.length ? `The best ${count(hits.length)} of ` : "";
  const summary = `${shown}${count(total)} ${total === 1 ? "section" : "sections"}`;
  return h(
    "section.card",
    {},
    h("header.card-header", {}, h("h2", { "aria-live": "polite" }, summary)),
    h("ol.hits", { "aria-label": "Search results" }, hits.map(hitItem)),
  );
}

function outline({ path, sections }: ManualPage): HTMLElement {
  const links = sections
    .filter(({ depth }) => depth === 2)
    .map(({ anchor, title }) => link(manualHref(`${path}#${anchor}`), title));
  return h("nav.outline", { "aria-label": "Sections" }, h("p.muted.mono", {}, path), links);
}

class ManualView implements View {
  readonly element: HTMLElement;
  private readonly search = searchInput("Search the manual", {
    placeholder: "Search the manual, or paste an error",
    maxlength: MAX_QUERY_CHARACTERS,
  });
  private readonly content = h("div");
  private params: Params = {};
  private manual: Manual | undefined;
  private shownPage: ManualPage | undefined;
  private rendered: RenderedPage | undefined;
  private readonly scroll = new ScrollMemory(() => this.element.closest("main"));
  private typingTimer: number | undefined;

  constructor(private readonly signal: AbortSignal) {
    this.search.oninput = () => {
      clearTimeout(this.typingTimer);
      this.typingTimer = window.setTimeout(this.applySearch, TYPING_PAUSE_MS);
    };
    this.element = h(
      "div.page.manual",
      {},
      pageHeader("Manual", "The pages of this console's version of kvorum"),
      h(
        "div.toolbar",
        {},
        searchForm(this.search, this.applySearch),
        h("a.button", { href: href("manual") }, "Contents"),
      ),
      this.content,
    );
    signal.addEventListener("abort", () => {
      clearTimeout(this.typingTimer);
      this.scroll.save();
      // Once the console has connected, another view replaces this one, and reads the URL.
      const isPending = this.search.value !== this.text("search");
      if (isPending && parseRoute(location.hash).page === "manual") this.applySearch();
    });
    void this.load();
  }

  update(params: Params): void {
    this.scroll.save();
    this.params = params;
    // While the search box has the focus, the user may have typed on.
    if (!params.search || document.activeElement !== this.search) {
      clearTimeout(this.typingTimer);
      this.search.value = this.text("search");
    }
    this.draw();
  }

  private text(parameter: string): string {
    return toText(this.params[parameter] ?? "") ?? "";
  }

  private async load(): Promise<void> {
    this.content.replaceChildren(loading());
    try {
      this.manual = await loadManual(this.signal);
    } catch (error) {
      const retry = button("Try again", () => void this.load(), { glyph: "refresh" });
      this.content.replaceChildren(
        empty("warning", "The manual cannot be loaded", explain(error), retry),
      );
      return;
    }
    this.draw();
  }

  /** A search adds one entry to the browser's history, however often it is refined. */
  private readonly applySearch = () => {
    clearTimeout(this.typingTimer);
    const target = href("manual", { search: fromText(this.search.value) });
    if (this.params.search) location.replace(target);
    else location.hash = target;
  };

  private draw(): void {
    const { manual } = this;
    if (manual === undefined) return;
    const query = this.text("search").trim();
    const page = query ? undefined : manual.page(this.text("page") || INDEX_PAGE);
    if (query) {
      this.content.replaceChildren(searchResults(manual, query));
    } else if (page === undefined) {
      const contents = link(href("manual"), "Go to the contents");
      this.content.replaceChildren(empty("search", "The manual has no such page", contents));
    } else if (page !== this.shownPage) {
      this.rendered = renderPage(manual, page);
      this.content.replaceChildren(h("div.reader", {}, this.rendered.article, outline(page)));
    }
    this.shownPage = page;
    this.scrollToSection();
    this.showMatch();
    this.scroll.restore();
  }

  /** Marks the passage that a search has found, and scrolls to it if it is not on the screen. */
  private showMatch(): void {
    this.content.querySelector(".found")?.classList.remove("found");
    const section = this.shownPage?.sections.find(({ anchor }) => anchor === this.text("section"));
    const passage = section && passagesOf(section)[parseInt(this.text("match"))];
    const element = passage && this.rendered?.elements.get(passage.source);
    if (!element) return;
    element.classList.add("found");
    const { bottom, height } = element.getBoundingClientRect();
    if (bottom <= innerHeight) return;
    element.scrollIntoView({ block: height < innerHeight / 2 ? "center" : "start" });
  }

  /** Scrolls to the top if the page has no such section. */
  private scrollToSection(): void {
    const anchor = this.text("section");
    const headings = [...this.content.querySelectorAll<HTMLElement>("[data-anchor]")];
    const target = headings.find(({ dataset }) => dataset.anchor === anchor);
    for (const heading of headings) heading.classList.toggle("target", heading === target);
    if (target) target.scrollIntoView();
    else this.element.closest("main")?.scrollTo(0, 0);
    if (document.activeElement !== this.search) {
      (target ?? headings[0])?.focus({ preventScroll: true });
    }
  }
}

export function openManual({ signal }: { readonly signal: AbortSignal }, params: Params): View {
  const view = new ManualView(signal);
  view.update(params);
  return view;
}
