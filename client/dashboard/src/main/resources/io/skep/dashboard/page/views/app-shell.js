// A shell in one of an app's tasks.

import { h } from '../lib/dom.js';
import { compareText, shortImage } from '../lib/format.js';
import { nodeName, taskName, tasksOfService } from '../state/model.js';
import { card, link } from '../ui/components.js';
import { table } from '../ui/table.js';
import { taskTerminal } from '../ui/task-terminal.js';

/**
 * @param {import('../state/apps.js').App} app
 * @param {import('../lib/route.js').Route} route ends with the ID of the chosen task
 */
export function shellTab(app, { id, rest: [taskId] }) {
  const tasks = app.services.flatMap((service) => tasksOfService(service.ID));
  const chosen = tasks.find((task) => task.id === taskId);
  if (chosen) {
    return [h('p', { class: 'quiet' }, `${taskName(chosen)} on ${nodeName(chosen.nodeId)}`), taskTerminal(chosen)];
  }
  return card('Open a shell in a task', table({
    label: 'Running tasks',
    rows: tasks.filter((task) => task.state === 'running').sort((a, b) => compareText(taskName(a), taskName(b))),
    key: (task) => task.id,
    whenEmpty: 'A shell needs a running task.',
    columns: [
      { title: 'Task', cell: (task) => link(taskName(task), 'app', id, 'shell', task.id) },
      { title: 'Node', cell: (task) => nodeName(task.nodeId) },
      { title: 'Image', cell: (task) => shortImage(task.image) },
    ],
  }));
}
