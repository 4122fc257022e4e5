// The histories of safe updates and of deployments from git.

import { h } from '../lib/dom.js';
import { capitalize } from '../lib/format.js';
import { badge, code, link, properties, relativeTime } from './components.js';
import { table } from './table.js';

/** @type {[import('../state/model.js').Tone, string[]][]} */
const TONES = [
  ['ok', ['current', 'succeeded', 'deployed']],
  ['warning', ['unsuitable', 'skipped', 'rolled_back', 'aborted', 'cancelled', 'unreachable', 'suspended', 'paused', 'waiting']],
  ['critical', ['error', 'failed', 'abandoned']],
];

/**
 * The state of an update or a deployment, with its cause below.
 * @param {string} state
 * @param {string} [cause]
 */
export const outcome = (state, cause) => [
  badge({ label: state.replace('_', ' '), tone: TONES.find(([, states]) => states.includes(state))?.[0] ?? 'busy' }),
  cause && h('small', {}, capitalize(cause)),
];

/** @param {string} commit */
export const shortCommit = (commit) => commit && h('code', { title: commit }, commit.slice(0, 7));

/** @param {Api.StackUpdate} update */
const target = ({ Origin, Undoes, ReturnsTo }) =>
  Origin || (ReturnsTo ? `deployment ${ReturnsTo}` : Undoes ? 'the previous version' : 'a Compose file');

/**
 * @param {Api.StackUpdate[]} updates
 * @param {{showStack?: boolean}} [options]
 */
export const updateHistory = (updates, { showStack = false } = {}) => table({
  label: showStack ? 'Safe updates' : 'Deployments',
  rows: updates,
  key: (update) => update.ID,
  pageSize: 20,
  whenEmpty: ['No safe updates yet. Automatic updates and ', code('skep stack deploy --safe'), ' appear here.'],
  columns: [
    showStack && { title: 'Stack', cell: ({ Stack }) => (Stack.startsWith('service:') ? Stack.replace(':', ' ') : link(Stack, 'stack', Stack)) },
    { title: 'Number', style: 'number', cell: (update) => update.Number },
    { title: 'Update to', cell: (update) => [target(update), h('small', {}, [...update.Changes ?? [], ...update.ExposureChanges ?? []].join('; '))] },
    { title: 'Result', cell: (update) => outcome(update.Phase, update.Finished ? update.Error : update.Status) },
    { title: 'Started', style: 'number', cell: (update) => relativeTime(update.StartedAt) },
  ],
});

/** @param {Api.FollowedStack} stack */
export const gitSource = (stack) => properties([
  ['Repository', code(stack.URL)],
  ['Branch', stack.Branch],
  ['Path', stack.Path],
  ['State', [outcome(stack.State), stack.Error && h('p', {}, capitalize(stack.Error))]],
  ['Applied commit', shortCommit(stack.AppliedCommit)],
  ['Manual changes', stack.Drift.map((line) => h('div', {}, line))],
  ['Permissions of', stack.Owner],
]);

/** @param {Api.FollowedStack} stack */
export const commitHistory = (stack) => table({
  label: 'Commits',
  rows: stack.Deployments,
  key: (deployment) => String(deployment.Number),
  whenEmpty: 'No commit has been deployed yet.',
  columns: [
    { title: 'Commit', cell: ({ Commit, Subject }) => [shortCommit(Commit), h('small', {}, Subject)] },
    {
      title: 'Result',
      cell: ({ State, Error, Log }) =>
        [outcome(State, Error), Log && h('details', {}, h('summary', {}, 'Log'), h('div', { class: 'command' }, h('pre', {}, Log)))],
    },
    { title: 'Started', style: 'number', cell: (deployment) => relativeTime(deployment.StartedAt) },
  ],
});
