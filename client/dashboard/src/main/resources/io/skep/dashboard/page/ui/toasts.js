// Messages about finished actions. Successes disappear by themselves; errors stay until they are dismissed.

import { byId, h, render } from '../lib/dom.js';
import { notice } from './components.js';

const SUCCESS_MILLIS = 6000;

/** @type {Map<number, import('../lib/dom.js').Child>} */
const toasts = new Map();
let nextId = 0;

const draw = () => render(byId('toasts'), [...toasts.values()]);

/**
 * @param {'ok' | 'critical'} tone
 * @param {string} text
 */
export function showToast(tone, text) {
  const id = nextId++;
  const dismiss = () => {
    toasts.delete(id);
    draw();
  };
  toasts.set(id, h('div', { key: id }, notice(tone, h('p', {}, text),
    tone === 'critical' && h('button', { type: 'button', class: 'small', onclick: dismiss }, 'Dismiss'))));
  draw();
  if (tone === 'ok') {
    setTimeout(dismiss, SUCCESS_MILLIS);
  }
}
