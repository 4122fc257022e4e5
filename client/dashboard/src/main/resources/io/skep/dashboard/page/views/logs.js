// The logs of a stack, service or task by its name, which also finds removed ones.

import { h } from '../lib/dom.js';
import { navigate } from '../lib/route.js';
import { servicesByStack } from '../state/model.js';
import { card, empty, pageHeader } from '../ui/components.js';
import { logViewer } from '../ui/log-viewer.js';

/** @param {Event} event */
function onsubmit(event) {
  event.preventDefault();
  navigate('logs', String(new FormData(/** @type {HTMLFormElement} */ (event.target)).get('name')).trim());
}

/** @param {import('../lib/route.js').Route} route */
export default function logsPage({ id: name }) {
  const stacks = servicesByStack();
  return [
    pageHeader({
      title: name ? `Logs of ${name}` : 'Logs',
      parent: stacks.has(name) ? [name, 'app', name] : ['All apps'],
      actions: h('form', { class: 'actions', onsubmit },
        h('input', { type: 'text', name: 'name', placeholder: 'Stack or service', 'aria-label': 'Stack or service' }),
        h('button', { type: 'submit' }, 'Show')),
    }),
    name ? logViewer('name', name) : card('', empty('Enter the name of a stack or service. The logs of removed ones are kept for 14 days.')),
  ];
}
