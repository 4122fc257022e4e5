// The actions on services and stacks.

import { call, isUnsupported } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { plural, shortImage } from '../lib/format.js';
import { navigate } from '../lib/route.js';
import { isCurrent, isJob, tasksOfService } from '../state/model.js';
import { currentUser } from '../state/permissions.js';
import { describeUpdatePolicy } from '../ui/service-settings.js';
import { commandAction } from '../ui/command-action.js';

/** @typedef {import('../ui/action-dialog.js').Action} Action */

/** @param {Api.Service} service */
const taskCount = (service) => plural(tasksOfService(service.ID).filter((task) => isCurrent(task) && task.desiredState !== 'shutdown').length, 'task');

/** @param {Api.Service} service */
export const imageField = ({ Spec }) => ({ name: 'image', label: 'Image', value: shortImage(Spec.TaskTemplate.ContainerSpec?.Image) });

/** @param {string} image */
export const invalidImage = (image) => !/^\S+$/.test(image) && 'Enter an image name without spaces, such as nginx:1.29.';

/**
 * @param {Api.Service} service
 * @param {string} label
 * @param {string} verb of the docker command
 */
const describe = (service, label, verb) => ({ label, subject: service.Spec.Name, permission: `service ${verb} ${service.ID}` });

/**
 * @param {Api.Service} service
 * @param {number} current
 */
const scale = (service, current) => commandAction({
  ...describe(service, 'Scale', 'update'),
  fields: [{ name: 'replicas', label: 'Replicas', value: String(current), attributes: { type: 'number', min: 0 } }],
  validate: ({ replicas }) => !/^\d{1,6}$/.test(replicas) && 'Enter a whole number from 0 to 999999.',
  commands: ({ replicas }) => [['service', 'scale', `${service.Spec.Name}=${replicas}`]],
});

/** @param {Api.Service} service */
const replacement = (service) => h('p', {}, `Replaces ${taskCount(service)}, ${describeUpdatePolicy(service)}.`);

/** @param {Api.Service} service */
const updateImage = (service) => commandAction({
  ...describe(service, 'Update image', 'update'),
  subject: `of ${service.Spec.Name}`,
  fields: [imageField(service)],
  validate: ({ image }) => invalidImage(image),
  intro: ({ image }) => image !== imageField(service).value && replacement(service),
  commands: ({ image }) => [['service', 'update', '--deploy', '--image', image, service.Spec.Name]],
});

/** @param {Api.Service} service */
export const rollBackService = (service) =>
  commandAction({ ...describe(service, 'Roll back', 'rollback'), commands: () => [['service', 'rollback', service.Spec.Name]] });

/** @param {Api.Service} service */
const restart = (service) => commandAction({
  ...describe(service, 'Restart', 'update'),
  intro: () => replacement(service),
  // A Docker Engine has none of the routes under /skep/.
  commands: () => [[...(isUnsupported(currentUser().error) ? ['service', 'update', '--force'] : ['restart']), service.Spec.Name]],
});

/** @param {Api.Service} service */
const stop = (service) => commandAction({
  ...describe(service, 'Stop', 'update'),
  intro: () => h('p', {}, 'The service keeps its data, and stays stopped until you start it.'),
  commands: () => [['stop', service.Spec.Name]],
});

/** @param {Api.Service} service */
const start = (service) => commandAction({ ...describe(service, 'Start', 'update'), commands: () => [['start', service.Spec.Name]] });

/**
 * @param {Api.Service} service
 * @returns {Action}
 */
export const removeService = (service) => ({
  ...describe(service, 'Remove', 'rm'),
  destructive: true,
  preview: () => h('p', {}, `Stops ${taskCount(service)} and removes the service. Named volumes are kept.`),
  command: () => `skep service rm ${service.Spec.Name}`,
  run: async () => {
    await call('DELETE', `services/${service.ID}`);
    navigate('services');
    return `Removed ${service.Spec.Name}.`;
  },
});

/** @param {Api.Service} service */
export const serviceActions = (service) => [
  service.Spec.Mode.Replicated && scale(service, service.Spec.Mode.Replicated.Replicas ?? 1),
  service.Spec.TaskTemplate.ContainerSpec && updateImage(service),
  service.PreviousSpec && rollBackService(service),
  !isJob(service) && !service.Stopped && restart(service),
  service.Stopped ? start(service) : stop(service),
  removeService(service),
];

/**
 * @param {string} name
 * @param {boolean} followed whether the next commit would deploy it again
 * @returns {Action}
 */
export function removeStack(name, followed) {
  const action = commandAction({
    label: 'Remove',
    subject: name,
    permission: `stack rm ${name}`,
    unavailable: followed && `To remove this stack, first run skep stack unfollow ${name}`,
    destructive: true,
    intro: () => h('p', {}, 'Named volumes are kept, and with them the Compose files, which you can deploy again. Without data, the files are deleted.'),
    commands: () => [['stack', 'rm', name]],
  });
  return {
    ...action,
    run: async (values) => {
      // Without progress, the dialog closes together with the app's page.
      await action.run(values, () => {});
      navigate('stacks');
      return `Removed stack ${name}.`;
    },
  };
}
