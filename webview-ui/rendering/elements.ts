/**
 * Description of an element as plain data. It is created on every render, and patch.ts compares it with the document.
 */
export interface VNode {
  readonly tag: string;
  readonly isSvg: boolean;
  /** Identifies an element among its siblings across renders; without a key, its position does. */
  readonly key: string | undefined;
  readonly attributes: Readonly<Record<string, AttributeValue>>;
  /** Set through the CSSOM, never as an attribute: the page's CSP forbids inline styles. */
  readonly css: Readonly<Record<string, string>>;
  readonly listeners: Readonly<Record<string, Listener>>;
  /** Called with the element after it was created or patched, for what only code can do (draw on a canvas, measure). */
  readonly afterRender: ((element: Element) => void) | undefined;
  readonly children: readonly VNodeChild[];
}

export type VNodeChild = VNode | string | undefined | false;
export type AttributeValue = string | number | boolean | undefined;
type Listener = (event: never) => void;

interface NonAttributeOptions {
  readonly key?: string;
  readonly css?: Readonly<Record<string, string>>;
  readonly on?: Readonly<Record<string, Listener>>;
  readonly afterRender?: (element: Element) => void;
}
type ElementOptions = NonAttributeOptions & {
  readonly [attribute: string]: AttributeValue | NonAttributeOptions[keyof NonAttributeOptions];
};

function createVNode(
  isSvg: boolean,
  tag: string,
  options: ElementOptions,
  children: readonly VNodeChild[],
): VNode {
  const attributes: Record<string, AttributeValue> = {};
  for (const name in options) {
    if (SPECIAL_OPTION_NAMES.has(name)) continue;
    if (!allowedAttributes.has(name)) assertAllowedAttribute(name);
    attributes[name] = options[name] as AttributeValue;
  }
  const { key, css = EMPTY, on = EMPTY, afterRender: after } = options;
  return { tag, isSvg, key, attributes, css, listeners: on, afterRender: after, children };
}

const SPECIAL_OPTION_NAMES = new Set(['key', 'css', 'on', 'afterRender']);
const EMPTY = {};
/** Attribute names that have passed the check: there are few names but thousands of elements. */
const allowedAttributes = new Set<string>();

function assertAllowedAttribute(name: string): void {
  if (/^(on|style$|srcdoc$|href$|src$)/i.test(name)) throw new Error(`attribute not allowed: ${name}`);
  allowedAttributes.add(name);
}

/** An HTML element. Strings among the children become text nodes; nothing is ever parsed as HTML. */
export const el = (tag: string, options: ElementOptions = {}, ...children: VNodeChild[]): VNode =>
  createVNode(false, tag, options, children);

/** An SVG element. */
export const svg = (tag: string, options: ElementOptions = {}, ...children: VNodeChild[]): VNode =>
  createVNode(true, tag, options, children);

/** Text for screen readers only. */
export const screenReaderOnly = (text: string): VNode => el('span', { class: 'unseen' }, text);
