// The actions on services and stacks.

import { call, get, post, updateSpec } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { plural, shellQuote, shortImage } from '../lib/format.js';
import { navigate } from '../lib/route.js';
import { STACK_LABEL, isCurrent, isJob, tasksOfService } from '../state/model.js';
import { describeUpdatePolicy } from '../ui/service-settings.js';

/** @typedef {import('../ui/action-dialog.js').Action} Action */

/**
 * Applies a change to the newest spec of a service.
 * @param {string} id
 * @param {(spec: Api.ServiceSpec) => void} change
 * @param {import('../lib/api.js').Parameters} [parameters]
 */
const updateService = (id, change, parameters) => updateSpec(`services/${id}`, change, { registryAuthFrom: 'spec', ...parameters });

/**
 * Adds the digest, as the docker CLI does, so that all nodes run the same image. Without access to the registry, the name stays as it is.
 * @param {string} image
 */
const pinImage = async (image) => (image.includes('@')
  ? image
  : get(`distribution/${image.split('/').map(encodeURIComponent).join('/')}/json`).then(({ Descriptor }) => `${image}@${Descriptor.digest}`, () => image));

/** @param {Api.Service} service */
const taskCount = (service) => plural(tasksOfService(service.ID).filter((task) => isCurrent(task) && task.desiredState !== 'shutdown').length, 'task');

/** @param {Api.ServiceSpec | undefined} spec */
const imageOf = (spec) => shortImage(spec?.TaskTemplate.ContainerSpec?.Image);

/**
 * @param {Api.Service} service
 * @param {string} label
 * @param {string} verb of the docker command
 */
const describe = (service, label, verb) => ({ label, subject: service.Spec.Name, permission: `service ${verb} ${service.ID}` });

/**
 * @param {number} before
 * @param {number} after
 */
function scalePreview(before, after) {
  if (after === before) {
    return `The service has ${plural(before, 'replica')} now.`;
  }
  return after > before
    ? `Adds ${plural(after - before, 'task')}. A task stays pending until a node satisfies its constraints and reservations.`
    : `Stops ${plural(before - after, 'task')}${after === 0 ? ', leaving none: the service will be unavailable' : ''}.`;
}

/**
 * @param {Api.Service} service
 * @param {number} current
 * @returns {Action}
 */
const scale = (service, current) => ({
  ...describe(service, 'Scale', 'update'),
  fields: [{ name: 'replicas', label: 'Replicas', value: String(current), attributes: { type: 'number', min: 0 } }],
  validate: ({ replicas }) => !/^\d{1,6}$/.test(replicas) && 'Enter a whole number from 0 to 999999.',
  preview: ({ replicas }) => h('p', {}, scalePreview(current, Number(replicas))),
  command: ({ replicas }) => `skep service scale ${service.Spec.Name}=${replicas}`,
  run: async ({ replicas }) => {
    await updateService(service.ID, (spec) => { spec.Mode = { Replicated: { Replicas: Number(replicas) } }; });
    return `Scaling ${service.Spec.Name} to ${replicas}.`;
  },
});

/**
 * @param {Api.Service} service
 * @returns {Action}
 */
const updateImage = (service) => ({
  ...describe(service, 'Update image', 'update'),
  subject: `of ${service.Spec.Name}`,
  fields: [{ name: 'image', label: 'Image', value: imageOf(service.Spec) }],
  validate: ({ image }) => !/^\S+$/.test(image) && 'Enter an image name without spaces, such as nginx:1.29.',
  preview: ({ image }) => h('p', {}, image === imageOf(service.Spec)
    ? `The service already runs ${image}. The tag is resolved again: if the registry has a newer image, all tasks are updated to it.`
    : `Updates ${taskCount(service)} to ${image}, ${describeUpdatePolicy(service)}.`),
  command: ({ image }) => `skep service update --image ${shellQuote(image)} ${service.Spec.Name}`,
  run: async ({ image }) => {
    const pinned = await pinImage(image);
    await updateService(service.ID, (spec) => { spec.TaskTemplate.ContainerSpec = { ...spec.TaskTemplate.ContainerSpec, Image: pinned }; });
    return `Updating ${service.Spec.Name} to ${image}.`;
  },
});

/**
 * @param {Api.Service} service
 * @returns {Action}
 */
const rollBack = (service) => ({
  ...describe(service, 'Roll back', 'rollback'),
  preview: () => {
    const [image, previousImage] = [service.Spec, service.PreviousSpec].map(imageOf);
    const [replicas, previousReplicas] = [service.Spec, service.PreviousSpec].map((spec) => spec?.Mode.Replicated?.Replicas);
    return [
      h('p', {}, 'Reverts the last change to the service.'),
      image !== previousImage && h('p', {}, `The image changes from ${image} to ${previousImage}.`),
      replicas !== previousReplicas && h('p', {}, `The number of replicas changes from ${replicas} to ${previousReplicas}.`),
    ];
  },
  command: () => `skep service rollback ${service.Spec.Name}`,
  run: async () => {
    await updateService(service.ID, () => {}, { rollback: 'previous' });
    return `Rolling back ${service.Spec.Name}.`;
  },
});

/**
 * @param {Api.Service} service
 * @returns {Action}
 */
const restart = (service) => ({
  ...describe(service, 'Restart', 'update'),
  preview: () => h('p', {}, `Replaces ${taskCount(service)}, ${describeUpdatePolicy(service)}.`),
  command: () => `skep restart ${service.Spec.Name}`,
  run: async () => {
    await updateService(service.ID, (spec) => { spec.TaskTemplate.ForceUpdate = (spec.TaskTemplate.ForceUpdate ?? 0) + 1; });
    return `Restarting ${service.Spec.Name}.`;
  },
});

/**
 * @param {Api.Service} service
 * @returns {Action}
 */
const stop = (service) => ({
  ...describe(service, 'Stop', 'update'),
  preview: () => h('p', {}, `Stops ${taskCount(service)}. The service keeps its data, and stays stopped until you start it.`),
  command: () => `skep stop ${service.Spec.Name}`,
  run: async () => {
    await post(`skep/services/${service.ID}/stop`, {});
    return `Stopping ${service.Spec.Name}.`;
  },
});

/**
 * @param {Api.Service} service
 * @returns {Action}
 */
const start = (service) => ({
  ...describe(service, 'Start', 'update'),
  preview: () => h('p', {}, 'Starts the service with its current settings.'),
  command: () => `skep start ${service.Spec.Name}`,
  run: async () => {
    await post(`skep/services/${service.ID}/start`, {});
    return `Starting ${service.Spec.Name}.`;
  },
});

/**
 * @param {Api.Service} service
 * @returns {Action}
 */
const remove = (service) => ({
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
  service.PreviousSpec && rollBack(service),
  !isJob(service) && !service.Stopped && restart(service),
  service.Stopped ? start(service) : stop(service),
  remove(service),
];

/** @param {{Spec?: {Labels?: Record<string, string>}}} object */
const pathLength = (object) => object.Spec?.Labels?.['io.skep.proxy.path']?.length ?? 0;

/**
 * @param {string} name
 * @param {Api.Service[]} services
 * @param {boolean} followed whether the next commit would deploy it again
 * @returns {Action}
 */
export const removeStack = (name, services, followed) => ({
  label: 'Remove',
  subject: name,
  permission: `stack rm ${name}`,
  unavailable: followed && `To remove this stack, first run skep stack unfollow ${name}`,
  destructive: true,
  preview: () => h('p', {},
    `Removes ${services.map((service) => service.Spec.Name).sort().join(', ')}, and the stack's networks, secrets and configs. Named volumes are kept.`),
  command: () => `skep stack rm ${shellQuote(name)}`,
  run: async () => {
    for (const kind of ['services', 'secrets', 'configs', 'networks']) {
      const objects = [...await get(kind, { filters: { label: [`${STACK_LABEL}=${name}`] } })];
      // A longer path may be restricted, and its requests would go to the route of a shorter one.
      for (const object of objects.sort((a, b) => pathLength(a) - pathLength(b))) {
        await call('DELETE', `${kind}/${object.ID ?? object.Id}`);
      }
    }
    navigate('stacks');
    return `Removed stack ${name}.`;
  },
});
