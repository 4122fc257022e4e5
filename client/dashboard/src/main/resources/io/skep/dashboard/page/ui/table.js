// A sortable table that shows long lists a page at a time. Where its columns do not fit, each row becomes a block.

import { h } from '../lib/dom.js';
import { compareText, formatNumber } from '../lib/format.js';
import { redraw } from '../lib/redraw.js';
import { breakable, empty } from './components.js';

/** @typedef {import('../lib/dom.js').Child} Child */

/**
 * @template T
 * @typedef {object} Column
 * @property {string} title
 * @property {(row: T) => Child} cell
 * @property {(row: T) => string | number} [sortKey] makes the column sortable
 * @property {'number' | 'nowrap' | 'buttons'} [style]
 */

/** The width below which the container query in components.css turns rows into blocks. */
const BLOCKS_BELOW_EM = 41;

/** @type {Map<string, {sortBy: string, descending: boolean, pages: number}>} by the table's label */
const states = new Map();

/**
 * @param {string | number} a
 * @param {string | number} b
 */
const compare = (a, b) => (typeof a === 'number' && typeof b === 'number' ? a - b : compareText(String(a), String(b)));

/**
 * Raises that width to what the columns need without breaking a word.
 * @param {HTMLElement} container
 */
function fitColumns(container) {
  const observer = new ResizeObserver(() => {
    const needed = container.scrollWidth;
    if (needed > container.clientWidth + 1 && container.querySelector('thead')?.checkVisibility()) {
      // An observer must not resize what it observes.
      requestAnimationFrame(() => Object.assign(container.style, { fontSize: `${needed / BLOCKS_BELOW_EM}px` }));
    }
  });
  [container, ...container.children].forEach((element) => observer.observe(element));
  return () => observer.disconnect();
}

/**
 * @template T
 * @param {object} options
 * @param {string} options.label
 * @param {T[]} options.rows in their default order
 * @param {(row: T) => string} options.key
 * @param {(Column<T> | false)[]} options.columns the first one names the row
 * @param {Child} options.whenEmpty
 * @param {(row: T) => string} [options.serviceId] links the row to the service's tasks, for highlighting
 * @param {number} [options.pageSize]
 */
export function table({ label, rows, key, columns: optionalColumns, whenEmpty, serviceId, pageSize = 100 }) {
  if (rows.length === 0) {
    return empty(whenEmpty);
  }
  const columns = optionalColumns.filter((column) => column !== false);
  const state = states.get(label) ?? { sortBy: '', descending: false, pages: 1 };
  /** @param {Partial<typeof state>} change */
  const update = (change) => {
    states.set(label, { ...state, ...change });
    redraw();
  };
  const sortKey = columns.find((column) => column.title === state.sortBy)?.sortKey;
  const sorted = sortKey ? rows.toSorted((a, b) => (state.descending ? -1 : 1) * compare(sortKey(a), sortKey(b))) : rows;
  const shown = sorted.slice(0, state.pages * pageSize);

  /** @param {Column<T>} column */
  const heading = ({ title, sortKey: sortable, style }) => {
    const active = title === state.sortBy;
    const onclick = () => update({ sortBy: title, descending: active ? !state.descending : style === 'number' });
    return h('th', { scope: 'col', class: style, 'aria-sort': active && (state.descending ? 'descending' : 'ascending') },
      sortable ? h('button', { type: 'button', onclick }, title) : h('span', { class: style === 'buttons' && 'visually-hidden' }, title));
  };
  return [
    h('div', { key: label, class: columns.length > 6 ? 'table wide' : 'table', attach: fitColumns }, h('table', { 'aria-label': label },
      h('thead', {}, h('tr', {}, columns.map(heading))),
      h('tbody', {}, shown.map((row) => h('tr', { key: key(row), 'data-service': serviceId?.(row) },
        columns.map((column, index) => (index === 0
          ? h('th', { scope: 'row', class: column.style }, breakable(column.cell(row)))
          : h('td', { class: column.style, 'data-label': column.title }, breakable(column.cell(row)))))))))),
    shown.length < rows.length && h('p', { class: 'more' },
      `${formatNumber(shown.length)} of ${formatNumber(rows.length)}`,
      h('button', { type: 'button', class: 'small', onclick: () => update({ pages: 2 * state.pages }) }, 'Show more')),
  ];
}
