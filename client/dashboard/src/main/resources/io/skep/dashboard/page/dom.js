// A tree of plain objects, and what makes the document equal to it with the fewest changes, so that focus, scrolling and
// selections stay while the cluster moves. Texts become text nodes: nothing here, or anywhere on the page, makes markup of them.

import { escaped } from './words.js';

const SVG = new Set(['svg', 'path', 'line', 'g']);

export const h = (tag, props, ...children) => ({
  tag,
  props: props ?? {},
  children: children.flat(Infinity).filter((child) => child !== null && child !== undefined && child !== false),
});

// What a node was made of is kept at it, for the comparison.
const MADE_OF = Symbol('made of');

function make(wanted) {
  if (typeof wanted !== 'object') {
    return document.createTextNode(escaped(wanted));
  }
  const node = SVG.has(wanted.tag)
    ? document.createElementNS('http://www.w3.org/2000/svg', wanted.tag)
    : document.createElement(wanted.tag);
  update(node, wanted);
  wanted.props.made?.(node);
  return node;
}

function set(node, name, value) {
  if (name === 'key' || name === 'made' || name === 'own') {
    return;
  }
  if (name.startsWith('on')) {
    node[name] = value ?? null;
  } else if (name === 'style') {
    for (const [property, text] of Object.entries(value ?? {})) {
      node.style.setProperty(property, text);
    }
  } else if (name === 'value') {
    if (node.value !== value) {
      node.value = value;
    }
  } else if (value === undefined || value === null || value === false) {
    node.removeAttribute(name);
  } else {
    node.setAttribute(name, value === true ? '' : escaped(value));
  }
}

function update(node, wanted) {
  const before = node[MADE_OF]?.props ?? {};
  for (const name of Object.keys(before)) {
    if (!(name in wanted.props)) {
      set(node, name, undefined);
    }
  }
  for (const [name, value] of Object.entries(wanted.props)) {
    if (before[name] !== value || name === 'value') {
      set(node, name, value);
    }
  }
  node[MADE_OF] = wanted;
  // Some elements have a content of their own that others look after, such as a terminal.
  if (!wanted.props.own) {
    fill(node, wanted.children);
  }
}

const keyOf = (wanted, index) =>
  typeof wanted !== 'object' ? `text ${index}` : `${wanted.tag} ${wanted.props.key ?? `at ${index}`}`;

/** Makes the children of a node equal to these. */
export function fill(parent, children) {
  const there = new Map();
  let index = 0;
  for (const node of parent.childNodes) {
    there.set(node[MADE_OF] ? keyOf(node[MADE_OF], index) : `text ${index}`, node);
    index++;
  }
  let place = parent.firstChild;
  children.forEach((wanted, at) => {
    const key = keyOf(wanted, at);
    let node = there.get(key);
    there.delete(key);
    if (!node) {
      node = make(wanted);
    } else if (typeof wanted !== 'object') {
      if (node.data !== escaped(wanted)) {
        node.data = escaped(wanted);
      }
    } else if (node[MADE_OF] !== wanted) {
      update(node, wanted);
    }
    if (node === place) {
      place = place.nextSibling;
    } else {
      parent.insertBefore(node, place);
    }
  });
  there.forEach((node) => {
    node.remove();
    leave(node);
  });
}

/** Ends what elements with a content of their own have open. */
function leave(node) {
  node.leave?.();
  node.childNodes.forEach(leave);
}

/** Says something to who listens to the page rather than looks at it. */
export function say(text) {
  document.getElementById('said').textContent = escaped(text);
}
