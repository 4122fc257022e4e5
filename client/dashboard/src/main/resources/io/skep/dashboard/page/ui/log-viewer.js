// The live, searchable log of a service or task. It manages its own elements, because it may hold thousands of lines.

import { h, inputValue, render } from '../lib/dom.js';
import { errorMessage, escapeControls, formatClock, formatNumber, plural } from '../lib/format.js';
import { streamLogs } from '../lib/log-stream.js';
import { cluster } from '../state/cluster.js';
import { taskName } from '../state/model.js';

const LINES_MAX = 5000;
const TAIL = 500;
const FLUSH_MILLIS = 50;

/** @typedef {import('../lib/log-stream.js').LogLine} LogLine */
/** @typedef {LogLine & {source: string, element: HTMLElement}} Row */

/**
 * @param {string} text
 * @param {string} term in lower case
 */
function highlight(text, term) {
  const lower = text.toLowerCase();
  const parts = [];
  let from = 0;
  for (let at = term ? lower.indexOf(term) : -1; at >= 0; at = lower.indexOf(term, from)) {
    parts.push(text.slice(from, at), h('mark', {}, text.slice(at, at + term.length)));
    from = at + term.length;
  }
  return [...parts, text.slice(from)];
}

class LogViewer {
  /** @type {Row[]} */
  rows = [];
  /** @type {LogLine[]} */
  pending = [];
  term = '';
  closed = new AbortController();

  /**
   * @param {HTMLElement} container
   * @param {'service' | 'task'} kind
   * @param {string} id
   */
  constructor(container, kind, id) {
    this.kind = kind;
    const oninput = (/** @type {Event} */ event) => this.search(inputValue(event));
    render(container, [
      h('header', {}, h('input', { type: 'search', placeholder: 'Search logs', 'aria-label': 'Search logs', oninput }), h('span', { class: 'quiet' })),
      h('div', { class: 'log', tabindex: 0, role: 'log', 'aria-live': 'off', 'aria-label': 'Log lines' }),
    ]);
    this.counter = /** @type {HTMLElement} */ (container.querySelector('.quiet'));
    this.list = /** @type {HTMLElement} */ (container.querySelector('.log'));
    streamLogs(kind, id, { tail: TAIL, follow: true }, this.closed.signal, (line) => this.add(line))
      .then(() => 'End of logs.', errorMessage)
      .then((text) => this.add({ stream: 'notice', time: '', taskId: '', text }));
    this.showCount();
  }

  /** @param {LogLine} line */
  add(line) {
    if (this.pending.push(line) === 1) {
      setTimeout(() => this.flush(), FLUSH_MILLIS);
    }
  }

  flush() {
    const atEnd = this.list.scrollHeight - this.list.scrollTop - this.list.clientHeight < 30;
    this.pending.splice(0).slice(-LINES_MAX).forEach((line) => this.insert(line));
    this.rows.splice(0, Math.max(0, this.rows.length - LINES_MAX)).forEach((row) => row.element.remove());
    if (atEnd) {
      this.list.scrollTop = this.list.scrollHeight;
    }
    this.showCount();
  }

  /**
   * Inserts by time, because each node sends only its own lines in order.
   * @param {LogLine} line
   */
  insert(line) {
    const task = this.kind === 'service' ? cluster.tasks.get(line.taskId) : undefined;
    const row = { ...line, text: escapeControls(line.text), source: task ? taskName(task) : '', element: document.createElement('p') };
    row.element.className = line.stream;
    this.draw(row);
    const index = line.time ? this.rows.findLastIndex((other) => other.time <= line.time) + 1 : this.rows.length;
    this.list.insertBefore(row.element, this.rows[index]?.element ?? null);
    this.rows.splice(index, 0, row);
  }

  /** @param {Row} row */
  draw({ element, time, source, text }) {
    element.hidden = !`${source} ${text}`.toLowerCase().includes(this.term);
    render(element, [time && h('time', {}, formatClock(time)), source && h('b', {}, source), h('span', {}, highlight(text, this.term))]);
  }

  /** @param {string} text */
  search(text) {
    this.term = text.toLowerCase();
    this.rows.forEach((row) => this.draw(row));
    this.list.scrollTop = this.list.scrollHeight;
    this.showCount();
  }

  showCount() {
    const matches = this.term && `${formatNumber(this.rows.filter((row) => !row.element.hidden).length)} of `;
    this.counter.textContent = matches + plural(this.rows.length, 'line');
  }
}

/**
 * @param {'service' | 'task'} kind
 * @param {string} id
 */
export const logViewer = (kind, id) => h('div', {
  key: 'logs',
  class: 'card fill',
  mount: (/** @type {HTMLElement} */ element) => {
    const viewer = new LogViewer(element, kind, id);
    return () => viewer.closed.abort();
  },
});
