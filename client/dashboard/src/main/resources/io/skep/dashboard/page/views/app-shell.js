// A shell in one of an app's containers.

import { h } from '../lib/dom.js';
import { compareText, shortImage } from '../lib/format.js';
import { nodeName, taskName, tasksOfService } from '../state/model.js';
import { isUp } from '../state/projects.js';
import { card, link } from '../ui/components.js';
import { table } from '../ui/table.js';
import { taskTerminal } from '../ui/task-terminal.js';

/** @param {import('../state/apps.js').App} app */
const containersOf = ({ services, project }) => (project
  ? project.Containers.map((each) =>
    ({ id: each.ID, containerId: each.ID, state: isUp(each) ? 'running' : each.State, name: each.Name, nodeId: project.NodeID, image: each.Image }))
  : services.flatMap(({ ID }) => tasksOfService(ID)).map((task) => ({ ...task, name: taskName(task) })));

/**
 * @param {import('../state/apps.js').App} app
 * @param {import('../lib/route.js').Route} route ends with the ID of the chosen task or container
 */
export function shellTab(app, { id, rest: [chosenId] }) {
  const containers = containersOf(app);
  const chosen = containers.find((each) => each.id === chosenId);
  if (chosen) {
    return [h('p', { class: 'quiet' }, `${chosen.name} on ${nodeName(chosen.nodeId)}`), taskTerminal(chosen)];
  }
  return card('Open a shell in a container', table({
    label: 'Running containers',
    rows: containers.filter(({ state }) => state === 'running').sort((a, b) => compareText(a.name, b.name)),
    key: (each) => each.id,
    whenEmpty: 'A shell needs a running container.',
    columns: [
      { title: 'Container', cell: (each) => link(each.name, 'app', id, 'shell', each.id) },
      { title: 'Node', cell: ({ nodeId }) => nodeName(nodeId) },
      { title: 'Image', cell: ({ image }) => shortImage(image) },
    ],
  }));
}
