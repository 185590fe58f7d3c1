import { h } from "../ui/dom";

export function brand(): HTMLElement {
  return h(
    "div.brand",
    {},
    h("img", { src: "favicon.svg", alt: "", width: 26, height: 26 }),
    h("span.sidebar-label", {}, "kvorum"),
  );
}
