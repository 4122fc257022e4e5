// A small virtual DOM. Views return trees, and render() patches the document, which preserves focus, scroll positions and selections.
// Strings only ever become text nodes or attribute values, with their control characters escaped.

import { escapeControls } from './format.js';

/** @typedef {{tag: string, props: Record<string, any>, children: Child[]}} VirtualElement */
/** @typedef {VirtualElement | string | number | false | null | undefined | Children} Child */
/** @typedef {Child[]} Children */

const SVG_TAGS = new Set(['svg', 'path']);

/** @type {WeakMap<Node, {key: string, props: Record<string, any>, unmount?: () => void}>} */
const rendered = new WeakMap();

/**
 * Describes an element. Besides attributes, event handlers and `style`, there are three special properties:
 * `key` identifies it among its siblings, and `mount(element)` takes over its content and may return a cleanup function.
 * `attach(element)` is like `mount`, but leaves the content to the children.
 * @param {string} tag
 * @param {Record<string, any>} props
 * @param {Child[]} children
 * @returns {VirtualElement}
 */
export const h = (tag, props, ...children) => ({ tag, props, children });

/**
 * Keys the children by their position before flattening, so that an optional sibling or a growing list does not shift the others.
 * @param {Child[]} children
 * @param {string} prefix
 * @param {Map<string, VirtualElement | string>} result
 */
function flatten(children, prefix, result) {
  children.forEach((child, index) => {
    if (Array.isArray(child)) {
      flatten(child, `${prefix}${index}.`, result);
    } else if (child && typeof child === 'object') {
      const key = `${prefix}${child.tag} ${child.props.key ?? index}`;
      result.set(result.has(key) ? `${key} ${index}` : key, child);
    } else if (child || child === 0) {
      result.set(prefix + index, escapeControls(String(child)));
    }
  });
  return result;
}

/**
 * @param {HTMLElement | SVGElement} element
 * @param {string} name
 * @param {any} value
 */
function setProperty(element, name, value) {
  if (name.startsWith('on') || name === 'value' || name === 'checked') {
    if (Reflect.get(element, name) !== value) {
      Reflect.set(element, name, value ?? null);
    }
  } else if (name === 'style') {
    // The content security policy forbids the style attribute, but not the object model.
    Object.assign(element.style, value);
  } else if (value === undefined || value === null || value === false) {
    element.removeAttribute(name);
  } else if (name !== 'key' && name !== 'mount' && name !== 'attach') {
    element.setAttribute(name, value === true ? '' : escapeControls(String(value)));
  }
}

/**
 * @param {HTMLElement | SVGElement} element
 * @param {string} key
 * @param {VirtualElement} wanted
 */
function patch(element, key, { props, children }) {
  const previous = rendered.get(element);
  // First, because a select's value must be one of its options.
  if (!props.mount) {
    render(element, children);
  }
  for (const name in previous?.props) {
    if (!(name in props)) {
      setProperty(element, name, undefined);
    }
  }
  for (const name in props) {
    if (previous?.props[name] !== props[name]) {
      setProperty(element, name, props[name]);
    }
  }
  rendered.set(element, { key, props, unmount: previous ? previous.unmount : (props.mount ?? props.attach)?.(element) });
}

/** @param {Node} node */
function unmount(node) {
  rendered.get(node)?.unmount?.();
  node.childNodes.forEach(unmount);
}

/**
 * Makes an element's content equal to the children.
 * @param {Element} parent
 * @param {Child[]} children
 */
export function render(parent, children) {
  const wanted = flatten(children, '', new Map());
  /** @type {Map<string, Node>} */
  const existing = new Map();
  for (const node of [...parent.childNodes]) {
    const key = rendered.get(node)?.key;
    if (key !== undefined && wanted.has(key)) {
      existing.set(key, node);
    } else {
      node.remove();
      unmount(node);
    }
  }
  let position = parent.firstChild;
  for (const [key, child] of wanted) {
    let node = existing.get(key);
    if (typeof child !== 'string') {
      node ??= SVG_TAGS.has(child.tag) ? document.createElementNS('http://www.w3.org/2000/svg', child.tag) : document.createElement(child.tag);
      patch(/** @type {HTMLElement} */ (node), key, child);
    } else if (!node) {
      node = document.createTextNode(child);
      rendered.set(node, { key, props: {} });
    } else if (node.nodeValue !== child) {
      node.nodeValue = child;
    }
    if (node === position) {
      position = node.nextSibling;
    } else {
      parent.insertBefore(node, position);
    }
  }
}

/**
 * Returns an element of index.html.
 * @param {string} id
 */
export const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));

/**
 * Returns the value of the form control that an event came from.
 * @param {Event} event
 */
export const inputValue = (event) => /** @type {HTMLInputElement} */ (event.target).value;

/**
 * Announces a text to screen readers.
 * @param {string} text
 */
export function announce(text) {
  byId('announcements').textContent = escapeControls(text);
}
