// The table of stacks.

import { h } from '../lib/dom.js';
import { compareText } from '../lib/format.js';
import { navigate } from '../lib/route.js';
import { servicesByStack, stackStatus, totalReplicas, urgency } from '../state/model.js';
import { currentUser } from '../state/permissions.js';
import { guardedButton, reasonList } from '../ui/action-dialog.js';
import { badge, card, joined, link, pageHeader, relativeTime, search } from '../ui/components.js';
import { table } from '../ui/table.js';

const SERVICE_NAMES_MAX = 6;

function deployButton() {
  const { data, error } = currentUser();
  const known = data || error ? '' : undefined;
  const reason = data?.Role === 'viewer' ? `Access denied: ${data.Name} has read-only access; deploying requires the operator role` : known;
  return { button: guardedButton('Deploy a stack', reason, () => navigate('deploy'), 'primary'), reason };
}

/**
 * @param {string} stack
 * @param {Api.Service[]} services
 */
function memberLinks(stack, services) {
  const links = services.toSorted((a, b) => compareText(a.Spec.Name, b.Spec.Name)).slice(0, SERVICE_NAMES_MAX)
    .map(({ ID, Spec }) => link(Spec.Name.startsWith(`${stack}_`) ? Spec.Name.slice(stack.length + 1) : Spec.Name, 'service', ID));
  return [joined(links), services.length > links.length && ` and ${services.length - links.length} more`];
}

export default function stacks() {
  const { field, matches, active } = search('Search stacks');
  const { button, reason } = deployButton();
  const rows = [...servicesByStack()].filter(([name]) => matches(name)).sort(([a], [b]) => compareText(a, b)).map(([name, services]) => ({
    name,
    services,
    status: stackStatus(services),
    tasks: totalReplicas(services),
    changedAt: Math.max(...services.map((service) => Date.parse(service.UpdatedAt))),
  }));
  return [
    pageHeader({ title: 'Stacks', actions: h('div', { class: 'action-bar' }, h('div', { class: 'actions' }, field, link('Logs', 'logs'), button), reasonList([reason])) }),
    card('', table({
      label: 'Stacks',
      rows,
      key: (row) => row.name,
      whenEmpty: active ? 'No stack matches your search.' : 'No stacks yet. A stack is the set of services of one Compose file.',
      columns: [
        { title: 'Stack', cell: (row) => link(row.name, 'stack', row.name), sortKey: (row) => row.name },
        { title: 'Status', cell: (row) => badge(row.status), sortKey: (row) => urgency(row.status) },
        { title: 'Services', cell: (row) => memberLinks(row.name, row.services) },
        { title: 'Tasks', style: 'number', cell: ({ tasks }) => `${tasks.running}/${tasks.desired}`, sortKey: (row) => row.tasks.desired },
        { title: 'Changed', style: 'number', cell: (row) => relativeTime(row.changedAt), sortKey: (row) => row.changedAt },
      ],
    })),
  ];
}
