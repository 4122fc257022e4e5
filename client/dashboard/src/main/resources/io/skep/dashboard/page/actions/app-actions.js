// The actions on a whole app.

import { get } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { forgetQuery, query } from '../lib/query.js';
import { followedStacks } from '../state/updates.js';
import { commandAction, flag, option } from '../ui/command-action.js';
import { failOverProject } from './data-actions.js';
import { lifecycleActions } from './project-actions.js';
import { imageField, invalidImage, removeService, removeStack, rollBackService } from './service-actions.js';
import { SAFE_UPDATE } from './update-actions.js';

/** @typedef {import('../ui/action-dialog.js').Action} Action */
/** @typedef {import('../ui/action-dialog.js').Values} Values */
/** @typedef {import('../state/apps.js').App} App */

/**
 * @param {App} app
 * @param {string} label
 */
const forOperator = ({ name, isStack }, label) => ({ label, subject: name, permission: `${isStack ? 'stack deploy' : 'service update'} ${name}` });

/**
 * @param {App} app
 * @param {string} label
 * @param {'start' | 'stop' | 'restart'} verb
 */
const lifecycle = (app, label, verb) => commandAction({
  ...forOperator(app, label),
  intro: () => verb === 'stop' && h('p', {}, 'The app keeps its data, and stays stopped until you start it.'),
  commands: () => [[verb, ...flag('-p', app.isStack), app.name]],
});

/** @param {App} app */
function update(app) {
  const watched = app.summary?.Images ?? [];
  const services = app.services.filter(({ Spec }) => Spec.TaskTemplate.ContainerSpec);
  const choices = [
    ...(watched.length > 0 ? [{ value: '', label: 'The newest allowed images' }] : []),
    ...services.map(({ Spec }) => Spec.Name).sort().map((name) => ({ value: name, label: `Another image for ${name}` })),
  ];
  return choices.length > 0 && commandAction({
    ...forOperator(app, 'Update'),
    fields: [
      { name: 'service', label: 'Install', value: choices[0].value, options: () => choices, when: () => choices.length > 1 },
      ...services.map((each) => ({ ...imageField(each), name: `image-${each.Spec.Name}`, when: (/** @type {Values} */ { service }) => service === each.Spec.Name })),
      { name: 'retry', label: 'Retry an image that has failed', kind: 'checkbox', value: '', when: ({ service }) => !service && watched.some(({ State }) => State === 'skipped') },
    ],
    validate: (values) => values.service !== '' && invalidImage(values[`image-${values.service}`]),
    intro: ({ service }) => h('p', {}, service ? 'Deploys it as the editor would. A deployment from git or a directory sets its own image again.' : SAFE_UPDATE),
    commands: (values) => [values.service
      ? ['service', 'update', '--deploy', '--image', values[`image-${values.service}`], values.service]
      : ['update', 'run', ...watched.map(({ Name }) => Name), ...flag('--retry', values.retry)]],
  });
}

/** @param {App} app */
async function numberBeforeEdit({ key }) {
  const { BeforeLastEdit } = await get(`skep/stacks/${encodeURIComponent(key)}/history`, { quick: true });
  return String(BeforeLastEdit ?? '');
}

/**
 * @param {App} app
 * @param {string} number of a deployment; empty to undo the last change
 */
const rollBack = (app, number) => commandAction({
  ...forOperator(app, 'Roll back'),
  fields: [{ name: 'data', label: 'Also restore the data', kind: 'checkbox', value: '' }],
  onOpen: () => forgetQuery('rollback'),
  commands: ({ data }) => {
    // The preview reports why the history is unavailable.
    const to = number || data ? number : query('rollback', () => numberBeforeEdit(app).catch(() => ''), Infinity).data;
    return to === undefined ? [] : [['stack', 'rollback', app.key, ...option('--to', to), ...flag('--data', data)]];
  },
});

/**
 * @param {App} app
 * @param {Api.StackUpdate} deployment from its history
 * @returns {Action | false}
 */
export const rollBackTo = (app, { Number, CanReturn }) => Boolean(CanReturn) &&
  { ...rollBack(app, String(Number)), label: `Roll back to ${Number}`, subject: `(${app.name})`, confirmLabel: 'Roll back' };

/**
 * @param {App} app
 * @returns {(Action | false | undefined)[]}
 */
export function appActions(app) {
  const { name, isStack, services, project } = app;
  if (project) {
    return project.Containers.some(({ State }) => State === 'unknown') ? [failOverProject(project)] : lifecycleActions(project);
  }
  const runs = services.some((service) => !service.Stopped);
  return services.length === 0 ? [] : [
    services.some((service) => service.Stopped) && lifecycle(app, 'Start', 'start'),
    runs && lifecycle(app, 'Stop', 'stop'),
    runs && lifecycle(app, 'Restart', 'restart'),
    update(app),
    isStack ? rollBack(app, '') : services[0].PreviousSpec && rollBackService(services[0]),
    isStack ? removeStack(name, Boolean(followedStacks().data?.some(({ Name }) => Name === name))) : removeService(services[0]),
  ];
}
