// Describes elements, and changes the document until it matches. Texts only ever become text nodes.

import { readable } from "./format.js";

const SVG_TAGS = new Set(["svg", "path", "rect"]);

/** @type {WeakMap<Node, Tag>} */
const described = new WeakMap();

/**
 * Describes an element. Classes follow the name: `p.note`. An element with the property `key` keeps its node when its siblings change.
 * @param {string} selector @param {Props} props @param {Child[]} children @returns {Tag}
 */
export function h(selector, props = {}, ...children) {
  const [name, ...classes] = selector.split(".");
  return { name, props: classes.length ? { ...props, class: classes.join(" ") } : props, children: flatten(children) };
}

/** What is absent becomes an empty text, so that its siblings keep their places. @param {Child} child @returns {(Tag | string)[]} */
function flatten(child) {
  if (Array.isArray(child)) return child.flatMap(flatten);
  if (typeof child === "boolean" || child === null || child === undefined) return [""];
  return [typeof child === "object" ? child : String(child)];
}

/** Gives an element these children. @param {Element} parent @param {Child} content */
export function patch(parent, content) {
  const [children, nodes] = [flatten(content), [...parent.childNodes]];
  const byKey = new Map(nodes.map((node) => [described.get(node)?.props.key, node]));
  const others = nodes.filter((node) => described.get(node)?.props.key === undefined);
  const wanted = children.map((child) => {
    const key = typeof child === "string" ? undefined : child.props.key;
    const former = key === undefined ? others.shift() : byKey.get(key);
    byKey.delete(key);
    return typeof child === "string" ? text(former, readable(child)) : element(former, child);
  });
  /** @type {Set<Node>} */
  const kept = new Set(wanted);
  for (const node of nodes) if (!kept.has(node)) node.remove();
  let next = parent.firstChild;
  for (const node of wanted) {
    if (node === next) next = node.nextSibling;
    else parent.insertBefore(node, next);
  }
}

/** @param {Node | undefined} former @param {string} content */
function text(former, content) {
  if (!(former instanceof Text)) return new Text(content);
  if (former.data !== content) former.data = content;
  return former;
}

/** @param {Node | undefined} former @param {Tag} tag */
function element(former, tag) {
  const namespace = SVG_TAGS.has(tag.name) ? "http://www.w3.org/2000/svg" : "http://www.w3.org/1999/xhtml";
  const node = former instanceof Element && former.localName === tag.name ? former : document.createElementNS(namespace, tag.name);
  const before = described.get(node)?.props ?? {};
  patch(node, tag.children);
  for (const name of Object.keys({ ...before, ...tag.props })) {
    const value = tag.props[name];
    if (name === "key" || value === before[name]) continue;
    if (name.startsWith("on") || name === "value") Reflect.set(node, name, value ?? null);
    else if (value === undefined || value === false) node.removeAttribute(name);
    else node.setAttribute(name, value === true ? "" : String(value));
  }
  described.set(node, tag);
  return node;
}

/** The content of the field in which an event has happened. @param {Event} event */
export const valueOf = (event) => /** @type {HTMLInputElement} */ (event.target).value;

/** @type {() => Child} */
let view = () => [];
const root = document.body.appendChild(document.createElement("div"));
let [isPlanned, restsUntil] = [false, 0];

/** Shows a view from now on. @param {() => Child} describe */
export function show(describe) {
  view = describe;
  patch(root, view());
}

/** Updates the document soon. Under a flood of changes, this takes at most half of the time. */
export function redraw() {
  if (isPlanned) return;
  isPlanned = true;
  setTimeout(() => {
    const start = performance.now();
    isPlanned = false;
    show(view);
    restsUntil = performance.now() + Math.max(30, performance.now() - start);
  }, restsUntil - performance.now());
}
