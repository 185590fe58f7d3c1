// Ranks the sections of the manual for a typed query or a pasted error.
//
// No word is required, because a pasted line has words that no page has. A section is ranked mainly
// by its best passage, which scores for each word of the query, again for words in the same order,
// and most for a code span that the query contains in full, because pages quote messages that way.
// Rare words weigh more. A table row that refers the reader to a section also counts for that one.

import {
  type Manual,
  type ManualPage,
  type Passage,
  type Section,
  type Token,
  childrenOf,
  leafText,
  passagesOf,
  plainText,
  resolveLink,
} from "./manual";
import { WORD, parseQuery, wordsOf } from "./manual_query";

const EXCERPT_CHARACTERS = 220;
const CHARACTERS_BEFORE_MATCH = 60;
/** In a query of at most this many words, a word also matches the longer words that contain it. */
const TYPED_WORDS = 4;
const MIN_PARTIAL_CHARACTERS = 3;
/** The factors of a match, relative to a word in a passage. */
const WEIGHTS = {
  partial: 0.5,
  quote: 2,
  name: 0.4,
  title: 0.7,
  context: 0.3,
  referral: 1.25,
  notes: 0.5,
};
/** Hits below this share of the best score are omitted. */
const MIN_SHARE = 0.25;

export interface Hit {
  readonly page: ManualPage;
  readonly section: Section;
  /** The match's index in passagesOf(section). Is undefined if the section matches as a whole. */
  readonly passage: number | undefined;
  /** The text around the match. The parts at odd indexes are words of the query. */
  readonly excerpt: readonly string[];
}

interface IndexedPassage {
  readonly text: string;
  readonly words: readonly string[];
  /** The words of each code span. */
  readonly quotes: readonly (readonly string[])[];
  /** The link of a row that refers the reader elsewhere. */
  readonly referral: string | undefined;
}

interface IndexedSection {
  readonly page: ManualPage;
  readonly section: Section;
  readonly title: IndexedPassage;
  readonly passages: readonly IndexedPassage[];
  /** The rows elsewhere that refer to this section. */
  readonly referrals: IndexedPassage[];
  /** Includes the title and the path of the page. */
  readonly words: ReadonlySet<string>;
}

function flatten(tokens: readonly Token[]): Token[] {
  const inner = (token: Token) =>
    token.type === "list" ? token.items.flatMap((item) => item.tokens) : (childrenOf(token) ?? []);
  return tokens.flatMap((token) => [token, ...flatten(inner(token))]);
}

/** A row refers to a link in its first cell, or to a link that is its whole last cell. */
function referralOf([first = [], ...others]: Passage["cells"]): string | undefined {
  const last = others.at(-1);
  if (last === undefined) return undefined;
  const link = [...first, ...(last.length === 1 ? last : [])].find(({ type }) => type === "link");
  return link?.type === "link" ? link.href : undefined;
}

function indexPassage(cells: Passage["cells"]): IndexedPassage {
  const text = cells.map(plainText).join(" · ").replace(/\s+/g, " ").trim();
  const spans = flatten(cells.flat()).filter(({ type }) => type === "codespan");
  const quotes = spans.map((span) => wordsOf(leafText(span)));
  return { text, words: wordsOf(text), quotes, referral: referralOf(cells) };
}

class Index {
  readonly sections: IndexedSection[] = [];
  /** Has "PATH#ANCHOR" of each section, and "PATH" of each page's first. */
  readonly byReference = new Map<string, IndexedSection>();
  /** The number of sections that contain each word. */
  readonly frequencies = new Map<string, number>();

  constructor(manual: Manual) {
    for (const page of manual.pages()) {
      for (const section of page.sections) this.add(page, section);
    }
    for (const { page, passages } of this.sections) {
      for (const row of passages) {
        const target = row.referral && resolveLink(page.path, row.referral);
        if (target && isGuide(page)) this.byReference.get(target)?.referrals.push(row);
      }
    }
  }

  private add(page: ManualPage, section: Section): void {
    const title = indexPassage([section.heading]);
    const passages = passagesOf(section).map(({ cells }) => indexPassage(cells));
    const own = new Set([title, ...passages].flatMap(({ words }) => words));
    for (const word of own) this.frequencies.set(word, (this.frequencies.get(word) ?? 0) + 1);
    const words = new Set([...own, ...wordsOf(`${page.title} ${page.path}`)]);
    const entry = { page, section, title, passages, referrals: [], words };
    this.sections.push(entry);
    this.byReference.set(`${page.path}#${section.anchor}`, entry);
    if (section === page.sections[0]) this.byReference.set(page.path, entry);
  }
}

/** The guide and the reference precede the design notes and the changelog. */
function isGuide(page: ManualPage): boolean {
  return /^docs\/[^/]+$/.test(page.path);
}

class Scorer {
  /** Maps each matching word of the manual to the query's word, and to the weight of the match. */
  readonly matches = new Map<string, { word: string; weight: number }>();
  private readonly phrase: string;
  private readonly pairs: ReadonlySet<string>;

  constructor({ frequencies, sections }: Index, words: readonly string[]) {
    this.phrase = ` ${words.join(" ")} `;
    this.pairs = new Set(words.slice(1).map((word, i) => `${words[i] ?? ""} ${word}`));
    const rarity = (frequency: number) => Math.log(1 + sections.length / frequency);
    for (const word of words.length <= TYPED_WORDS ? words : []) {
      if (word.length < MIN_PARTIAL_CHARACTERS) continue;
      const longer = [...frequencies].filter(([other]) => other.includes(word));
      const weight = WEIGHTS.partial * rarity(longer.reduce((sum, [, count]) => sum + count, 0));
      for (const [other] of longer) this.matches.set(other, { word, weight });
    }
    for (const word of words) {
      const frequency = frequencies.get(word);
      if (frequency !== undefined) this.matches.set(word, { word, weight: rarity(frequency) });
    }
  }

  /** Counts each word of the query once. */
  words(words: Iterable<string>): number {
    const best = new Map<string, number>();
    for (const word of words) {
      const match = this.matches.get(word);
      if (match) best.set(match.word, Math.max(match.weight, best.get(match.word) ?? 0));
    }
    return [...best.values()].reduce((sum, weight) => sum + weight, 0);
  }

  /** Returns the start and the score of the best run of words that are in the query's order. */
  run(words: readonly string[]): { start: number; score: number } {
    let best = { start: 0, score: 0 };
    for (let start = 0, end = 1; start < words.length; start = end++) {
      if (!this.matches.has(words[start] ?? "")) continue;
      while (this.pairs.has(`${words[end - 1] ?? ""} ${words[end] ?? ""}`)) end++;
      const score = this.words(words.slice(start, end));
      if (score > best.score) best = { start, score };
    }
    return best;
  }

  passage({ words, quotes }: IndexedPassage): number {
    const score = this.words(words);
    if (score === 0) return 0;
    const quoted = quotes.filter((quote) => this.phrase.includes(` ${quote.join(" ")} `));
    // A code span of one word is a name, not a message.
    const bonus = (quote: readonly string[]) =>
      this.words(quote) * (quote.length > 1 ? WEIGHTS.quote : WEIGHTS.name);
    return score + this.run(words).score + Math.max(0, ...quoted.map(bonus));
  }

  /** Returns the first of the best passages. */
  best(passages: readonly IndexedPassage[]): { index: number; score: number } {
    const scores = passages.map((passage) => this.passage(passage));
    const score = Math.max(0, ...scores);
    return { index: scores.indexOf(score), score };
  }
}

function excerptOf(text: string, scorer: Scorer): string[] {
  const words = [...text.matchAll(WORD)];
  const match = words[scorer.run(words.map(([word]) => word.toLowerCase())).start]?.index ?? 0;
  const start = text.lastIndexOf(" ", match - CHARACTERS_BEFORE_MATCH) + 1;
  const end = text.indexOf(" ", start + EXCERPT_CHARACTERS);
  const passage = end < 0 ? text.slice(start) : `${text.slice(start, end)} …`;
  const parts = [start > 0 ? "… " : ""];
  passage.split(new RegExp(`(${WORD.source})`, "u")).forEach((part) => {
    if (scorer.matches.has(part.toLowerCase())) parts.push(part, "");
    else parts.push(`${parts.pop() ?? ""}${part}`);
  });
  return parts;
}

function rank(entry: IndexedSection, scorer: Scorer) {
  const { page, title, passages, referrals, words } = entry;
  const own = scorer.best(passages);
  const referral = scorer.best(referrals);
  const heading = scorer.passage(title);
  const score =
    Math.max(own.score, heading, WEIGHTS.referral * referral.score) +
    WEIGHTS.title * scorer.words(title.words) +
    WEIGHTS.context * scorer.words(words);
  const isReferred = referral.score > own.score;
  return {
    entry,
    score: isGuide(page) ? score : WEIGHTS.notes * score,
    passage: isReferred || own.score <= heading ? undefined : own.index,
    text: (isReferred ? referrals[referral.index] : passages[own.index])?.text ?? "",
  };
}

const indexes = new WeakMap<Manual, Index>();

/** Returns the `limit` best hits, and the number of all. Case and punctuation are ignored. */
export function searchManual(
  manual: Manual,
  query: string,
  limit: number,
): { hits: Hit[]; total: number } {
  const index = indexes.get(manual) ?? new Index(manual);
  indexes.set(manual, index);
  const { words, references } = parseQuery(query);
  const scorer = new Scorer(index, words);
  const ranked = index.sections.map((entry) => rank(entry, scorer));
  ranked.sort((a, b) => b.score - a.score);
  const minimum = MIN_SHARE * (ranked[0]?.score ?? 0);
  // A message that cites a section has named its remedy, which is read from its start.
  const cited = new Set(references.map((reference) => index.byReference.get(reference)));
  const found = [
    ...ranked
      .filter(({ entry }) => cited.has(entry))
      .map((hit) => ({ ...hit, passage: undefined })),
    ...ranked.filter(({ entry, score }) => !cited.has(entry) && score > minimum),
  ];
  const hits = found.slice(0, limit).map(({ entry: { page, section }, passage, text }) => ({
    page,
    section,
    passage,
    excerpt: excerptOf(text, scorer),
  }));
  return { hits, total: found.length };
}
