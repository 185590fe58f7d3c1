// The URL of each view. It is a fragment, such as #/keys?key=/app/config, so the browser never
// sends a key to a server that might log it. Parameters are bytes, which are percent-encoded.

import { type Bytes, byteOfHex, fromText, hexOfByte } from "../lib/bytes";
import { hexId } from "../lib/format";

export type Params = Readonly<Record<string, Bytes | undefined>>;

export interface Route {
  readonly page: string;
  readonly params: Params;
}

/** Omits empty parameters. */
export function href(page: string, params: Params = {}): string {
  const encode = (value: Bytes) => value.replace(/[^\w/.:~@-]/g, (b) => `%${hexOfByte(b)}`);
  const pairs = Object.entries(params).flatMap(([name, value]) =>
    value ? `${name}=${encode(value)}` : [],
  );
  return `#/${page}${pairs.length > 0 ? "?" : ""}${pairs.join("&")}`;
}

export function parseRoute(fragment: string): Route {
  const [, page = "", query = ""] = /^#?\/?([^?]*)\??([^]*)$/.exec(fragment) ?? [];
  const decode = (text: string) =>
    fromText(text).replace(/%([0-9a-f]{2})/gi, (_, digits: string) => byteOfHex(digits));
  const pairs = [...query.matchAll(/(\w+)=([^&]*)/g)].map(([, name, value = ""]) => [
    name,
    decode(value),
  ]);
  return { page, params: Object.fromEntries(pairs) as Params };
}

export function navigate(page: string, params: Params = {}): void {
  location.hash = href(page, params);
}

export function keyHref(key: Bytes): string {
  return href("keys", { key });
}

/** `reference` names a page or a section as messages do, such as "docs/space.md#disk-space". */
export function manualHref(reference: string): string {
  const [page, section] = fromText(reference).split("#");
  return href("manual", { page, section });
}

/** `id` is in decimal, as in the API. */
export function leaseHref(id: string): string {
  return href("leases", { id: hexId(id) });
}
