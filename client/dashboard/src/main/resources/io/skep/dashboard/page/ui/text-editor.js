// A text area with line numbers.

import { h } from '../lib/dom.js';

/** @param {Event} event */
function scrollNumbers(event) {
  const area = /** @type {HTMLTextAreaElement} */ (event.target);
  /** @type {Element} */ (area.nextElementSibling).scrollTop = area.scrollTop;
}

/**
 * @param {string} text
 * @param {Record<string, any>} props of the text area
 */
export const textEditor = (text, props) => h('span', { class: 'text-editor' },
  h('textarea', { ...props, wrap: 'off', value: text, onscroll: scrollNumbers }),
  // An attribute, so that the numbers are neither selected nor part of the label.
  h('span', { class: 'line-numbers', 'aria-hidden': 'true', 'data-numbers': text.split('\n').map((_, index) => index + 1).join(' ') }));
