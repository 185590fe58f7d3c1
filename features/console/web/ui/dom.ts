// Builds and updates the DOM. A string always becomes a text node or an attribute value, and is
// never parsed as HTML, so keys, values and names cannot inject markup.

export type Content = Node | string | false | null | undefined | readonly Content[];

const HANDLERS = ["onclick", "oninput", "onchange", "onkeydown", "onsubmit"] as const;

type Handlers = Partial<Pick<GlobalEventHandlers, (typeof HANDLERS)[number]>>;
/** `true` sets an attribute without a value. `false` and undefined omit it. */
export type Attributes = Handlers & Record<string, unknown>;

function toNodes(content: Content): Node[] {
  if (content instanceof Node) return [content];
  if (typeof content === "string") return content === "" ? [] : [document.createTextNode(content)];
  return content ? content.flatMap(toNodes) : [];
}

function setAttribute(element: Element, name: string, value: string): void {
  // The Content-Security-Policy blocks the style attribute, but not the CSS object model.
  if (name === "style") (element as HTMLElement).style.cssText = value;
  else element.setAttribute(name, value);
}

/** Creates an element. `selector` is a tag name with optional classes, such as "td.number". */
export function h<Tag extends keyof HTMLElementTagNameMap>(
  selector: Tag | `${Tag}.${string}`,
  attributes: Attributes = {},
  ...content: Content[]
): HTMLElementTagNameMap[Tag] {
  const [tag, ...classes] = selector.split(".");
  const element = document.createElement(tag as Tag);
  for (const [name, value] of Object.entries(attributes)) {
    if (typeof value === "function") Object.assign(element, { [name]: value });
    else if (value === true) element.setAttribute(name, "");
    else if (typeof value === "string" || typeof value === "number") {
      setAttribute(element, name, String(value));
    }
  }
  if (classes.length > 0) element.classList.add(...classes);
  for (const node of toNodes(content)) element.append(node);
  return element;
}

/** Two nodes with the same identity can be updated into each other. */
function identityOf(node: Node): string {
  return `${node.nodeName} ${node instanceof HTMLElement ? (node.dataset.key ?? "") : ""}`;
}

function update(node: Node, target: Node): void {
  if (!(node instanceof Element && target instanceof Element)) {
    if (node.nodeValue !== target.nodeValue) node.nodeValue = target.nodeValue;
    return;
  }
  for (const name of node.getAttributeNames()) {
    if (!target.hasAttribute(name)) node.removeAttribute(name);
  }
  for (const { name, value } of target.attributes) {
    if (node.getAttribute(name) !== value) setAttribute(node, name, value);
  }
  for (const name of HANDLERS) Object.assign(node, { [name]: (target as HTMLElement)[name] });
  render(node, [...target.childNodes]);
}

/**
 * Makes the children of `parent` equal to `content`. It updates existing nodes in place, so that a
 * live update keeps the focus, the text selection and the scroll position. Nodes are matched by tag
 * and by the attribute data-key. `content` is consumed, so it must not contain an element that is
 * used later, such as an editor.
 */
export function render(parent: Element, ...content: Content[]): void {
  const unused = new Map<string, Node[]>();
  for (const node of [...parent.childNodes].reverse()) {
    const similar = unused.get(identityOf(node)) ?? [];
    similar.push(node);
    unused.set(identityOf(node), similar);
  }
  const nodes = toNodes(content).map((target) => {
    const node = unused.get(identityOf(target))?.pop();
    if (node) update(node, target);
    return node ?? target;
  });
  for (const node of [...unused.values()].flat()) parent.removeChild(node);
  let next = parent.firstChild;
  for (const node of nodes) {
    if (node === next) next = next.nextSibling;
    else parent.insertBefore(node, next);
  }
}
