// The buttons of actions, and the dialog that previews an action and shows its command before it runs.

import { onWidening } from '../lib/api.js';
import { h, inputValue, render } from '../lib/dom.js';
import { capitalize, errorMessage } from '../lib/format.js';
import { invalidateQueries } from '../lib/query.js';
import { onRedraw, redraw } from '../lib/redraw.js';
import { reloadCluster } from '../state/cluster.js';
import { denialReason } from '../state/permissions.js';
import { commandLine, notice } from './components.js';
import { icon } from './icons.js';
import { showToast } from './toasts.js';

/** @typedef {import('../lib/dom.js').Child} Child */
/** @typedef {Record<string, string>} Values the fields' values, by name */

/**
 * @typedef {object} Field
 * @property {string} name
 * @property {string} label
 * @property {string} value the initial one
 * @property {Record<string, string | number>} [attributes] of an input
 * @property {() => {value: string, label: string}[]} [options] makes it a drop-down list
 */

/**
 * @typedef {object} Action
 * @property {string} label
 * @property {string} subject the name of the object
 * @property {string} permission the docker command that the user must be allowed to run
 * @property {string | false} [unavailable] why nobody can take the action now
 * @property {boolean} [destructive]
 * @property {Field[]} [fields]
 * @property {() => void} [onOpen]
 * @property {(values: Values) => string | false} [validate] returns what is wrong with the input
 * @property {() => boolean} [isReady] whether the preview is complete
 * @property {(values: Values) => Child} preview
 * @property {(values: Values) => string} command
 * @property {(values: Values) => Promise<string>} run returns the message of success
 */

/**
 * @param {Field} field
 * @param {Values} values
 */
function fieldControl({ name, label, attributes, options }, values) {
  const oninput = (/** @type {Event} */ event) => {
    values[name] = inputValue(event).trim();
    redraw();
  };
  return h('label', { class: 'field' }, label, options
    ? h('select', { oninput, onchange: oninput, value: values[name] }, options().map((option) => h('option', { key: option.value, value: option.value }, option.label)))
    : h('input', { spellcheck: 'false', autocapitalize: 'off', ...attributes, oninput, value: values[name] }));
}

onWidening((warnings) => new Promise((resolve) => {
  const dialog = document.body.appendChild(document.createElement('dialog'));
  render(dialog, [h('form', { method: 'dialog' },
    h('h2', { id: 'widening-title' }, 'This change widens access'),
    notice('critical', h('div', { class: 'prose' }, warnings.map((warning) => h('p', {}, warning)))),
    h('div', { class: 'actions' },
      h('button', { type: 'button', autofocus: true, onclick: () => dialog.close() }, 'Keep the restriction'),
      h('button', { type: 'button', class: 'primary destructive', onclick: () => dialog.close('widen') }, 'Widen access')))]);
  dialog.setAttribute('aria-labelledby', 'widening-title');
  dialog.addEventListener('close', () => {
    dialog.remove();
    resolve(dialog.returnValue === 'widen');
  });
  dialog.showModal();
}));

/** @param {Action} action */
function openDialog(action) {
  const dialog = document.body.appendChild(document.createElement('dialog'));
  const title = `${action.label} ${action.subject}`;
  const values = Object.fromEntries((action.fields ?? []).map((field) => [field.name, field.value]));
  let running = false;
  let failure = '';
  const canRun = () => !running && !action.validate?.(values) && (action.isReady?.() ?? true);

  /** @param {Event} event */
  async function submit(event) {
    event.preventDefault();
    if (!canRun()) {
      return;
    }
    running = true;
    failure = '';
    redraw();
    try {
      showToast('ok', await action.run(values));
      dialog.close();
    } catch (error) {
      failure = capitalize(errorMessage(error));
      if (!dialog.open) {
        showToast('critical', `${title}: ${failure}`);
      }
    }
    running = false;
    reloadCluster();
    invalidateQueries();
  }

  function draw() {
    const invalid = action.validate?.(values);
    render(dialog, [h('form', { method: 'dialog', novalidate: true, onsubmit: submit },
      h('h2', { id: 'dialog-title' }, title),
      action.fields?.map((field) => fieldControl(field, values)),
      h('div', { class: 'prose', 'aria-live': 'polite' }, invalid ? h('p', { class: 'error' }, invalid) : action.preview(values)),
      !invalid && commandLine(action.command(values)),
      failure && notice('critical', failure),
      h('div', { class: 'actions' },
        h('button', { type: 'button', autofocus: !action.fields, onclick: () => dialog.close() }, running ? 'Continue in background' : 'Cancel'),
        h('button', { class: action.destructive ? 'primary destructive' : 'primary', 'aria-disabled': String(!canRun()) },
          running ? 'Working …' : action.label)))]);
  }

  const stopDrawing = onRedraw(draw);
  dialog.setAttribute('aria-labelledby', 'dialog-title');
  dialog.addEventListener('close', () => {
    stopDrawing();
    dialog.remove();
  });
  action.onOpen?.();
  draw();
  dialog.showModal();
  dialog.querySelector('input')?.select();
}

/**
 * A button that stays focusable while it is disabled, so that its reason can be read.
 * @param {string} label
 * @param {string | undefined} reason why it is disabled; undefined while that is unknown
 * @param {() => void} onclick
 * @param {string} [style]
 */
export const guardedButton = (label, reason, onclick, style) => h('button', {
  key: label, type: 'button', class: style, title: reason || undefined, 'aria-disabled': String(reason !== ''), onclick: reason === '' ? onclick : undefined,
}, label);

/** @param {(string | undefined)[]} reasons */
export const reasonList = (reasons) => [...new Set(reasons)].map((reason) => reason && h('p', { class: 'denied' }, icon('lock'), h('span', {}, reason)));

/** @param {Action} action */
const reasonAgainst = (action) => {
  const denial = denialReason(action.permission);
  return denial === '' ? action.unavailable || '' : denial;
};

/**
 * Buttons for a table row. Their tooltips say why they are disabled.
 * @param {(Action | false | undefined)[]} actions
 */
export const actionButtons = (actions, style = 'small') => actions.map((action) => action &&
  guardedButton(action.label, reasonAgainst(action), () => openDialog(action), action.destructive ? `${style} destructive` : style));

/**
 * Buttons for a page header, with the reasons for the disabled ones below.
 * @param {(Action | false | undefined)[]} actions
 * @param {{label: string, permission: string, open: () => void}} [primary] a button that leads to another page
 */
export const actionBar = (actions, primary) => h('div', { class: 'action-bar' },
  h('div', { class: 'actions' },
    primary && guardedButton(primary.label, denialReason(primary.permission), primary.open, 'primary'),
    actionButtons(actions, '')),
  reasonList([primary && denialReason(primary.permission), ...actions.map((action) => (action ? reasonAgainst(action) : ''))]));
