// The building blocks of all views.

import { isUnsupported } from '../lib/api.js';
import { h, inputValue } from '../lib/dom.js';
import { capitalize, errorMessage, formatDateTime, formatDuration } from '../lib/format.js';
import { redraw } from '../lib/redraw.js';
import { routeTo } from '../lib/route.js';
import { icon } from './icons.js';

/** @typedef {import('../lib/dom.js').Child} Child */
/** @typedef {import('../state/model.js').Status} Status */

const LONG_NAME = /(\S{21,})/;
/** A part of this length is an ID or a digest, which may break anywhere. */
const ID_LENGTH_MIN = 25;
const UNBREAKABLE_TAGS = new Set(['button', 'select', 'textarea', 'time']);

/** @type {Map<string, string>} */
const searches = new Map();
let copiedCommand = '';

/** @param {string} name */
const nameParts = (name) => name.split(/(?<=\w[/:@_=,-]|[a-z]\.)(?!\/\/)/i)
  .map((part, index) => [index > 0 && h('wbr', {}), part.length < ID_LENGTH_MIN ? part : h('span', { class: 'anywhere' }, part)]);

/**
 * Lets long names, such as images and paths, wrap after their separators.
 * @param {Child} child
 * @returns {Child}
 */
export function breakable(child) {
  if (Array.isArray(child)) {
    return child.map(breakable);
  }
  if (child && typeof child === 'object') {
    return UNBREAKABLE_TAGS.has(child.tag) ? child : { ...child, children: child.children.map(breakable) };
  }
  return typeof child === 'string' && LONG_NAME.test(child)
    ? h('span', {}, child.split(LONG_NAME).map((text, index) => (index % 2 ? nameParts(text) : text)))
    : child;
}

/**
 * @param {Child} text
 * @param {string[]} route
 */
export const link = (text, ...route) => h('a', { href: routeTo(...route) }, text);

/** @param {Child[]} children */
export const quiet = (...children) => h('span', { class: 'quiet' }, children);

/** @param {Child[]} children */
export const code = (...children) => h('code', {}, children);

/** @param {Status} status */
export const badge = ({ label, tone }) => h('span', { class: `badge ${tone}` }, h('i', { class: 'dot' }), label);

/**
 * @param {Child[]} items
 * @param {string} separator
 */
export const joined = (items, separator = ', ') => items.filter(Boolean).map((item, index) => [index > 0 && separator, item]);

/**
 * Shows a time as "5 min ago" or "in 2 h", with the date as its tooltip.
 * @param {string | number | undefined} time
 */
export function relativeTime(time) {
  if (!time) {
    return null;
  }
  const age = Date.now() - new Date(time).getTime();
  return h('time', { title: formatDateTime(time) }, age > -1000 ? `${formatDuration(age)} ago` : `in ${formatDuration(-age)}`);
}

/**
 * @param {{title: string, parent?: string[], status?: Status, subtitle?: Child, actions?: Child}} header
 *     `parent` is the text and the route of the link that leads back
 */
export const pageHeader = ({ title, parent, status, subtitle, actions }) => h('header', { class: 'page-header' },
  h('div', {},
    parent && h('a', { class: 'back', href: routeTo(...parent.slice(1)) }, parent[0]),
    h('div', { class: 'title' }, h('h1', {}, breakable(title)), status && badge(status)),
    subtitle && h('p', { class: 'quiet' }, subtitle)),
  actions);

/**
 * @param {string | {title: string, aside: Child}} heading
 * @param {Child[]} children
 */
export function card(heading, ...children) {
  const { title, aside } = typeof heading === 'string' ? { title: heading, aside: null } : heading;
  return h('section', { class: 'card' }, title && h('header', {}, h('h2', {}, title), aside), children);
}

/**
 * @param {Child[]} main
 * @param {Child[]} side
 */
export const columns = (main, side) => h('div', { class: 'columns' }, h('div', {}, main), h('div', {}, side));

/** @param {Child[]} children */
export const empty = (...children) => h('p', { class: 'empty' }, children);

/**
 * @param {'ok' | 'busy' | 'warning' | 'critical'} tone
 * @param {Child[]} children
 */
export const notice = (tone, ...children) =>
  h('div', { class: `notice ${tone}`, role: tone === 'critical' ? 'alert' : undefined }, icon(tone), h('div', {}, breakable(children)));

/**
 * The page of an object that has been removed.
 * @param {string} kind
 * @param {string[]} parent
 */
export const notFound = (kind, parent) => [
  pageHeader({ title: `${capitalize(kind)} not found`, parent }),
  card('', empty(`This ${kind} no longer exists, or you have no access to it.`)),
];

/**
 * Shows the data of a query once it has arrived, or why it has not.
 * @template T
 * @param {import('../lib/query.js').Result<T>} result
 * @param {(data: T) => Child} show
 */
export function whenLoaded({ data, error }, show) {
  if (error) {
    return notice('warning', isUnsupported(error) ? 'This needs a manager that runs Skep, in this version or a newer one.' : capitalize(errorMessage(error)));
  }
  return data === undefined ? h('p', { class: 'empty', 'aria-busy': 'true' }, 'Loading …') : show(data);
}

/**
 * A list of names and values. Rows without a value are omitted.
 * @param {[string, Child][]} rows
 */
export const properties = (rows) => h('dl', { class: 'properties' }, rows
  .filter(([, value]) => (Array.isArray(value) ? value.length > 0 : value || value === 0))
  .map(([name, value]) => h('div', { key: name }, h('dt', {}, name), h('dd', {}, breakable(value)))));

/**
 * Values in monospace, one per line.
 * @param {string[]} values
 */
export const codeLines = (values = []) => values.map((value) => h('div', {}, code(value)));

/** @param {Record<string, string>} [labels] */
export const labelLines = (labels = {}) => codeLines(Object.entries(labels).map(([name, value]) => `${name}=${value}`));

/**
 * A horizontal bar, for the eye only: a text beside it must state the value.
 * @param {number} fraction
 * @param {import('../state/model.js').Tone} [tone] by default, a warning that it is nearly full
 */
export const bar = (fraction, tone = fraction >= 0.9 ? 'critical' : fraction >= 0.75 ? 'warning' : 'busy') =>
  h('span', { class: `bar ${tone}` }, h('span', { style: { width: `${Math.min(100, 100 * fraction || 0).toFixed(1)}%` } }));

/**
 * A command with a button that copies it.
 * @param {string} command
 */
export function commandLine(command) {
  const copy = async () => {
    await navigator.clipboard.writeText(command);
    copiedCommand = command;
    redraw();
  };
  return h('div', { class: 'command' },
    h('pre', {}, breakable(command)),
    h('button', { type: 'button', class: 'small', onclick: copy }, copiedCommand === command ? 'Copied' : 'Copy'));
}

/**
 * A search field, whose text lasts while the page is open.
 * @param {string} label
 */
export function search(label) {
  const text = searches.get(label) ?? '';
  const oninput = (/** @type {Event} */ event) => {
    searches.set(label, inputValue(event));
    redraw();
  };
  return {
    field: h('input', { type: 'search', placeholder: label, 'aria-label': label, 'aria-keyshortcuts': '/', value: text, oninput }),
    /** @param {(string | undefined)[]} values */
    matches: (...values) => values.some((value) => value?.toLowerCase().includes(text.trim().toLowerCase())),
    active: text.trim() !== '',
  };
}

/**
 * Links to the parts of one object's page.
 * @param {import('../lib/route.js').Route} route
 * @param {Record<string, string>} labels by tab
 */
export const tabs = ({ view, id, tab }, labels) => h('nav', { class: 'tabs', 'aria-label': `Parts of this ${view}` },
  Object.entries(labels).map(([name, label]) =>
    h('a', { href: name ? routeTo(view, id, name) : routeTo(view, id), 'aria-current': name === tab ? 'page' : undefined }, label)));
