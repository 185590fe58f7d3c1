// Reduces a typed query or a pasted error to its words.

/** A paste is cut at this length, which bounds the time of a search. */
export const MAX_QUERY_CHARACTERS = 4000;

/** The parts of a line of etcdctl, gRPC, zap or journald that say nothing about its cause. */
const NOISE = [
  /"(level|ts|logger|caller|target|peer|method)":\s*"[^"]*"/g,
  /"[\w-]+":\s*\d*/g,
  /retrying of unary invoker failed|rpc error: code = \w+ desc =|\bError:/g,
  /\b[A-Z][a-z]{2} +\d+ [\d:]{8} \S+ [\w-]+\[\d+\]:/g,
  /\b\d{4}-\d\d-\d\d[T ][\d:.+Z-]+/g,
  /\b[a-z-]{1,20}:\/\/[^\s"]+|\b\d{1,3}(\.\d{1,3}){3}(:\d+)?/g,
  /(?:^|[\s"'=])\/(?:var|etc|mnt|srv|data|home|tmp|run|opt)\/[^\s"':]*/g,
];

/** A word consists of letters, digits and underscores, so a metric's name is one word. */
export const WORD = /[\p{L}\p{N}_]+/gu;

export function wordsOf(text: string): string[] {
  return text.toLowerCase().match(WORD) ?? [];
}

export interface Query {
  readonly words: readonly string[];
  /** The pages and sections that the text cites, such as "docs/space.md#disk-space". */
  readonly references: readonly string[];
}

/** Keeps the noise if the text has nothing else. */
export function parseQuery(input: string): Query {
  const text = input.slice(0, MAX_QUERY_CHARACTERS);
  const words = wordsOf(NOISE.reduce((rest, noise) => rest.replace(noise, " "), text));
  return {
    words: words.length > 0 ? words : wordsOf(text),
    references: text.match(/\bdocs\/[\w/-]+(\.md)?(#[\w-]+)?/g) ?? [],
  };
}
