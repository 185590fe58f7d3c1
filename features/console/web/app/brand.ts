import { h } from "../ui/dom";

/** A new element would request the image again, from a member that may have failed since. */
const logo = h("img", { src: "favicon.svg", alt: "", width: 26, height: 26 });

export function brand(): HTMLElement {
  return h("div.brand", {}, logo, h("span.sidebar-label", {}, "kvorum"));
}
