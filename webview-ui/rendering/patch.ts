import type { VNode, VNodeChild } from './elements';

/** The latest description of each element. */
const vnodes = new WeakMap<Node, VNode>();
const SVG_NAMESPACE = 'http://www.w3.org/2000/svg';

/** Makes the children of an element match their descriptions, changing only what differs. */
export function patchChildren(parent: Element, children: readonly VNodeChild[]): void {
  const presentChildren = children.filter((child) => child !== undefined && child !== false);
  let cursor = parent.firstChild;
  let matchedCount = 0;
  for (; cursor && matchedCount < presentChildren.length; matchedCount++) {
    const child = presentChildren[matchedCount] as PresentChild;
    if (!matches(cursor, child)) break;
    const next: ChildNode | null = cursor.nextSibling;
    update(cursor, child);
    cursor = next;
  }
  if (cursor || matchedCount < presentChildren.length)
    rearrange(parent, cursor, presentChildren.slice(matchedCount));
}

type PresentChild = VNode | string;

function matches(node: ChildNode, child: PresentChild): boolean {
  if (typeof child === 'string') return node instanceof Text;
  const previous = vnodes.get(node);
  return previous !== undefined && previous.tag === child.tag && previous.key === child.key;
}

function update(node: ChildNode, child: PresentChild): void {
  if (typeof child !== 'string') updateElement(node as ChildNode & Element, child);
  else if ((node as Text).data !== child) (node as Text).data = child;
}

/** Handles everything from the first difference on: reuses existing elements by key and removes the rest. */
function rearrange(parent: Element, first: ChildNode | null, children: readonly PresentChild[]): void {
  const reusable = new Map<string, ChildNode>();
  let index = 0;
  for (let cursor = first; cursor; cursor = cursor.nextSibling)
    reusable.set(keyOf(vnodes.get(cursor), index++), cursor);
  const nodes = children.map((child, i) => {
    const key = keyOf(typeof child === 'string' ? undefined : child, i);
    const existing = reusable.get(key);
    if (!existing || !matches(existing, child)) return createNode(child);
    reusable.delete(key);
    update(existing, child);
    return existing;
  });
  for (const stale of reusable.values()) stale.remove();
  putInOrder(parent, nodes);
}

function keyOf(description: VNode | undefined, index: number): string {
  if (!description) return `#text ${index}`;
  return description.key === undefined
    ? `${description.tag} ${index}`
    : `${description.tag}=${description.key}`;
}

function createNode(child: PresentChild): ChildNode {
  if (typeof child === 'string') return document.createTextNode(child);
  const node = child.isSvg
    ? document.createElementNS(SVG_NAMESPACE, child.tag)
    : document.createElement(child.tag);
  for (const type of Object.keys(child.listeners)) listen(node, type);
  updateElement(node, child);
  return node;
}

function updateElement(node: Element, vnode: VNode): void {
  const previous = vnodes.get(node);
  if (previous === vnode) return;
  vnodes.set(node, vnode);
  setAttributes(node, previous?.attributes ?? {}, vnode.attributes);
  setCss(node as HTMLElement, previous?.css ?? {}, vnode.css);
  patchChildren(node, vnode.children);
  vnode.afterRender?.(node);
}

/** Each element keeps one listener per event type, which calls the handler of the latest description. */
function listen(node: Element, type: string): void {
  node.addEventListener(type, (event) => vnodes.get(node)?.listeners[type]?.(event as never));
}

function setAttributes(node: Element, previous: VNode['attributes'], attributes: VNode['attributes']): void {
  for (const name in previous) if (!(name in attributes)) node.removeAttribute(name);
  for (const name in attributes) {
    const value = attributes[name];
    if (value === previous[name]) continue;
    if (value === undefined || value === false) node.removeAttribute(name);
    else node.setAttribute(name, value === true ? '' : String(value));
  }
}

function setCss(node: HTMLElement, previous: VNode['css'], css: VNode['css']): void {
  if (previous === css) return;
  for (const name of Object.keys(previous)) if (!(name in css)) node.style.removeProperty(name);
  for (const [name, value] of Object.entries(css)) {
    if (value !== previous[name]) node.style.setProperty(name, value);
  }
}

/** Moves other elements around the one that contains the focus, because moving that one would lose the focus. */
function putInOrder(parent: Element, nodes: readonly ChildNode[]): void {
  const nodeSet = new Set(nodes);
  let cursor = [...parent.childNodes].find((node) => nodeSet.has(node)) ?? null;
  for (const node of nodes) {
    while (cursor && cursor !== node && node.contains(document.activeElement)) {
      const next: ChildNode | null = cursor.nextSibling;
      parent.append(cursor);
      cursor = next;
    }
    if (node === cursor) cursor = cursor.nextSibling;
    else parent.insertBefore(node, cursor);
  }
}
