// The timeline's entries as sentences.

import { h } from '../lib/dom.js';
import { capitalize, shortImage } from '../lib/format.js';
import { cluster } from '../state/cluster.js';
import { hasFailed, nodeName, taskName } from '../state/model.js';
import { link } from './components.js';

/** @typedef {import('../state/model.js').Tone} Tone */
/** @typedef {{key: string, time: number, kind: string, name: string, route: string[] | null, text: string, tone: Tone}} Description */

/** @type {Record<string, string>} */
const TASK_VERBS = { running: 'started', complete: 'completed', shutdown: 'stopped', failed: 'failed', rejected: 'was rejected', orphaned: 'was lost' };

/** @type {Record<string, string>} */
const UPDATE_TEXTS = {
  updating: 'update started',
  paused: 'update paused',
  completed: 'update completed',
  rollback_started: 'rollback started',
  rollback_paused: 'rollback paused',
  rollback_completed: 'rollback completed',
};

/**
 * @param {string} field
 * @param {string} before
 * @param {string} after
 */
function describeChange(field, before, after) {
  switch (field) {
    case 'updatestate':
      return UPDATE_TEXTS[after] ?? after;
    case 'state':
      return `is ${after}`;
    case 'replicas':
      return `scaled from ${before} to ${after}`;
    case 'image':
      return `image changed to ${shortImage(after)}`;
    default:
      return `${field} changed to ${after}`;
  }
}

/**
 * @param {Api.Event} event
 * @returns {Omit<Description, 'key' | 'time'>}
 */
function describeEvent({ Type, Action, Actor }) {
  const attributes = Actor.Attributes ?? {};
  const changes = Object.keys(attributes).filter((name) => name.endsWith('.new'))
    .map((name) => describeChange(name.slice(0, -4), attributes[name.replace(/new$/, 'old')], attributes[name]));
  const verb = Type === 'node' && Action === 'create' ? 'joined' : `${Action}d`;
  const update = attributes['updatestate.new'] ?? '';
  const failed = attributes['state.new'] === 'down' || update.endsWith('paused');
  return {
    kind: Type,
    name: attributes.name || nodeName(Actor.ID),
    route: cluster.nodes.has(Actor.ID) || cluster.services.has(Actor.ID) ? [Type, Actor.ID] : null,
    text: changes.join(', ') || verb,
    tone: failed ? 'critical' : update.startsWith('rollback') ? 'warning' : Action === 'remove' ? 'neutral' : 'busy',
  };
}

/**
 * @param {import('../state/cluster.js').Task} task
 * @returns {Omit<Description, 'key' | 'time'>}
 */
const describeTask = (task) => ({
  kind: 'task',
  name: taskName(task),
  route: cluster.tasks.has(task.id) ? ['task', task.id] : null,
  text: `${TASK_VERBS[task.state]}${task.nodeId && ` on ${nodeName(task.nodeId)}`}${task.error && `: ${task.error}`}`,
  tone: hasFailed(task) ? 'critical' : task.state === 'shutdown' ? 'neutral' : 'ok',
});

/**
 * @param {import('../state/timeline.js').TimelineEntry} entry
 * @returns {Description}
 */
export const describeEntry = ({ key, time, event, task }) =>
  ({ key, time, ...(task ? describeTask(task) : describeEvent(/** @type {Api.Event} */ (event))) });

/**
 * @param {Description[]} descriptions
 * @param {(time: number) => import('../lib/dom.js').Child} showTime
 */
export const eventList = (descriptions, showTime) => h('ol', { class: 'events' },
  descriptions.map(({ key, time, kind, name, route, text, tone }) => h('li', { key, class: tone },
    h('i', { class: 'dot' }),
    h('p', {}, `${capitalize(kind)} `, h('b', {}, route ? link(name, ...route) : name), ` ${text}`),
    h('span', { class: 'quiet' }, showTime(time)))));
