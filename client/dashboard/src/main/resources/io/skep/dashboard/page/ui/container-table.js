// The containers of a project.

import { lifecycleActions } from '../actions/project-actions.js';
import { h } from '../lib/dom.js';
import { shortImage } from '../lib/format.js';
import { stateStatus } from '../state/states.js';
import { actionButtons } from './action-dialog.js';
import { badge, codeLines, relativeTime } from './components.js';
import { table } from './table.js';

/** @typedef {import('../state/projects.js').Project} Project */
/** @typedef {import('../state/projects.js').Member} Member */

/** @type {Partial<Record<Member['State'], import('../state/model.js').Tone>>} */
const TONES = { running: 'ok', starting: 'busy', unhealthy: 'critical', failed: 'critical', crash_loop: 'critical' };

/**
 * Whether a running container answers is a matter of its service.
 * @param {Project} project
 * @param {Member} container
 */
function containerStatus({ Health }, { State, Service }) {
  const service = State === 'running' && Health.Current?.Services.find(({ Name }) => Name === Service);
  return service ? stateStatus(service) : { label: State.replace('_', ' '), tone: TONES[State] ?? 'neutral' };
}

/** @param {Project} project */
export const containerTable = (project) => table({
  label: 'Containers',
  rows: project.Containers,
  key: ({ Service, Number }) => `${Service} ${Number}`,
  whenEmpty: 'It is down. Run “docker compose up -d” in its directory, or restore it under History.',
  columns: [
    { title: 'Container', cell: ({ Name }) => Name, sortKey: ({ Name }) => Name },
    { title: 'State', cell: (container) => [badge(containerStatus(project, container)), container.Cause && h('small', {}, container.Cause)] },
    { title: 'Since', style: 'nowrap', cell: ({ Since }) => relativeTime(Since) },
    { title: 'Image', cell: ({ Image }) => shortImage(Image) },
    { title: 'Ports', cell: ({ Ports }) => codeLines(Ports) },
    !project.Standalone && { title: 'Actions', style: 'buttons', cell: ({ Service }) => actionButtons(lifecycleActions(project, Service)) },
  ],
});
