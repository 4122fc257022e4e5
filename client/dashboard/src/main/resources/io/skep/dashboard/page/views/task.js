// One task: its state and predecessors, its logs, and a shell in its container.

import { h } from '../lib/dom.js';
import { shortImage } from '../lib/format.js';
import { cluster } from '../state/cluster.js';
import { nodeName, predecessors, serviceName, taskName, taskStatus } from '../state/model.js';
import { card, code, columns, empty, link, notFound, pageHeader, properties, relativeTime, tabs } from '../ui/components.js';
import { diagnosis } from '../ui/diagnosis.js';
import { logViewer } from '../ui/log-viewer.js';
import { taskTable } from '../ui/task-table.js';
import { taskTerminal } from '../ui/task-terminal.js';
import { usageCard } from '../ui/usage-charts.js';

/** @typedef {import('../state/cluster.js').Task} Task */

/** @param {Task} task */
function details(task) {
  const earlier = predecessors(task);
  return [
    (task.state !== 'running' || earlier.length > 0) && diagnosis('task', task.id, [task, ...earlier.slice(0, 1)]),
    columns([
      usageCard(task.id),
      card('Previous tasks', earlier.length > 0 ? taskTable(earlier, { history: true }) : empty('No task ran in this slot before.')),
    ], [
      card('Details', properties([
        ['State', [task.state, ', ', relativeTime(task.changedAt)]],
        ['Desired state', task.desiredState],
        ['Error', task.error && h('span', { class: 'error' }, task.error)],
        ['Node', task.nodeId && link(nodeName(task.nodeId), 'node', task.nodeId)],
        ['Image', code(shortImage(task.image))],
        ['Created', relativeTime(task.createdAt)],
        ['Container', task.containerId && code(task.containerId.slice(0, 12))],
        ['ID', code(task.id)],
      ])),
    ]),
  ];
}

/** @param {Task} task */
const logs = (task) => (task.containerId ? logViewer('task', task.id) : card('', empty('This task has no container, and so no logs.')));

/** @param {import('../lib/route.js').Route} route */
export default function taskPage(route) {
  const task = cluster.tasks.get(route.id);
  if (!task) {
    return notFound('task', ['All services', 'services']);
  }
  return [
    pageHeader({ title: taskName(task), parent: [serviceName(task.serviceId), 'service', task.serviceId], status: taskStatus(task) }),
    tabs(route, { '': 'Details', logs: 'Logs', terminal: 'Terminal' }),
    (route.tab === 'logs' ? logs : route.tab === 'terminal' ? taskTerminal : details)(task),
  ];
}
