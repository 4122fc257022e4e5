// What can be done, and before it is: what will happen then, and the same as a command.

import { Refusal, call, get } from './api.js';
import { STACK, cluster, isPresent, lookAgain, nodeName, serviceName, stackOf } from './cluster.js';
import { fill, h, say } from './dom.js';
import { mode } from './services.js';
import { count, image, word } from './words.js';

const present = (list) => (list ?? []).filter((task) => isPresent(task) && task.desired !== 'shutdown');

/** Sends a service back with a change, on the newest that the managers have of it. */
async function update(id, change, parameters = {}) {
  const service = await get(`services/${id}`);
  await change(service.Spec);
  await call('POST', `services/${id}/update`, { version: service.Version.Index, registryAuthFrom: 'spec', ...parameters }, service.Spec);
}

async function updateNode(id, change) {
  const node = await get(`nodes/${id}`);
  change(node.Spec);
  await call('POST', `nodes/${id}/update`, { version: node.Version.Index }, node.Spec);
}

/** The image with its digest, as the docker command asks for it, so that all boards run the same; or as it was written. */
async function pinned(name) {
  try {
    const { Descriptor: descriptor } = await get(`distribution/${name}/json`);
    return name.includes('@') ? name : `${name}@${descriptor.digest}`;
  } catch {
    return name;
  }
}

function pace(service) {
  const { Parallelism: together = 1, Order: order } = service.Spec.UpdateConfig ?? {};
  const first = order === 'start-first' ? 'each new task starts before the old one stops' : 'each old task stops before the new one starts';
  return `${together === 0 ? 'all at once' : together === 1 ? 'one at a time' : `${together} at a time`}; ${first}`;
}

const all = (service) => count(present(cluster.ofService.get(service.ID)).length, 'task');

const scale = (service) => {
  const now = service.Spec.Mode.Replicated.Replicas ?? 1;
  return {
    title: 'Scale',
    field: { label: 'Replicas', type: 'number', min: 0, max: 100000, step: 1, value: String(now) },
    check: (value) => (/^\d{1,6}$/.test(value) ? '' : 'Enter a whole number, 0 or greater.'),
    says: (value) => {
      const more = Number(value) - now;
      if (more === 0) {
        return `${service.Spec.Name} currently has ${count(now, 'replica')}.`;
      }
      return more > 0
        ? `${count(more, 'more task')} start${more === 1 ? 's' : ''} on nodes with free capacity.`
        : `${count(-more, 'task')} stop${more === -1 ? 's' : ''}${Number(value) === 0 ? ', leaving none: the service will be unavailable' : ''}.`;
    },
    command: (value) => `docker service scale ${service.Spec.Name}=${value}`,
    run: (value) => update(service.ID, (spec) => { spec.Mode.Replicated.Replicas = Number(value); }),
  };
};

const updateImage = (service) => {
  const now = image(service.Spec.TaskTemplate.ContainerSpec.Image);
  return {
    title: 'Update image',
    field: { label: 'Image', type: 'text', value: now, spellcheck: 'false', autocapitalize: 'off' },
    check: (value) => (/^\S+$/.test(value) ? '' : 'Enter an image name without spaces, such as nginx:1.29.'),
    says: (value) => (value === now
      ? `${service.Spec.Name} already runs ${now}. The tag is resolved again: if the registry has a newer image, all tasks are updated to it.`
      : `${all(service)} of ${service.Spec.Name} ${present(cluster.ofService.get(service.ID)).length === 1 ? 'is' : 'are'} updated to ${value}, ${pace(service)}.`),
    command: (value) => `docker service update --image ${word(value)} ${service.Spec.Name}`,
    run: async (value) => {
      const name = await pinned(value);
      await update(service.ID, (spec) => { spec.TaskTemplate.ContainerSpec.Image = name; });
    },
  };
};

const rollBack = (service) => ({
  title: 'Roll back',
  says: () => {
    const before = image(service.PreviousSpec.TaskTemplate.ContainerSpec?.Image);
    const now = image(service.Spec.TaskTemplate.ContainerSpec?.Image);
    return `${service.Spec.Name} reverts to its previous configuration${before === now ? '' : `, with image ${before} instead of ${now}`}.`;
  },
  command: () => `docker service rollback ${service.Spec.Name}`,
  run: () => update(service.ID, () => {}, { rollback: 'previous' }),
});

const restart = (service) => ({
  title: 'Restart',
  says: () => `${all(service)} of ${service.Spec.Name} ${present(cluster.ofService.get(service.ID)).length === 1 ? 'is' : 'are'} recreated, ${pace(service)}.`,
  command: () => `docker service update --force ${service.Spec.Name}`,
  run: () => update(service.ID, (spec) => { spec.TaskTemplate.ForceUpdate = (spec.TaskTemplate.ForceUpdate ?? 0) + 1; }),
});

const removeService = (service) => ({
  title: 'Remove',
  grave: true,
  says: () => `${all(service)} of ${service.Spec.Name} stop${present(cluster.ofService.get(service.ID)).length === 1 ? 's' : ''}, and the service is removed. Volumes are kept.`,
  command: () => `docker service rm ${service.Spec.Name}`,
  run: async () => {
    await call('DELETE', `services/${service.ID}`);
    location.hash = '#/';
  },
});

const removeStack = (name) => {
  const members = [...cluster.services.values()].filter((service) => stackOf(service) === name);
  return {
    title: 'Remove stack',
    grave: true,
    says: () => `${count(members.length, 'service')} of ${name} ${members.length === 1 ? 'is' : 'are'} removed, along with the stack's networks, secrets and configs. Volumes are kept.`,
    command: () => `docker stack rm ${word(name)}`,
    run: async () => {
      const filters = { label: [`${STACK}=${name}`] };
      for (const kind of ['services', 'secrets', 'configs', 'networks']) {
        for (const each of await get(kind, { filters })) {
          await call('DELETE', `${kind}/${each.ID ?? each.Id}`);
        }
      }
      location.hash = '#/';
    },
  };
};

/** What leaves a board that is drained, service by service. */
function leaving(id) {
  const tasks = present(cluster.ofNode.get(id));
  const global = (task) => mode(cluster.services.get(task.service) ?? { Spec: { Mode: {} } }) === 'Global';
  const moves = tasks.filter((task) => !global(task));
  const stops = tasks.length - moves.length;
  const names = [...new Set(moves.map((task) => serviceName(task.service)))];
  return [
    moves.length ? `${count(moves.length, 'task')} stop${moves.length === 1 ? 's' : ''} here and start${moves.length === 1 ? 's' : ''} on other nodes (${names.slice(0, 5).join(', ')}${names.length > 5 ? ' and others' : ''}).` : '',
    stops ? `${count(stops, 'task')} of global services stop${stops === 1 ? 's' : ''}.` : '',
  ].filter(Boolean).join(' ');
}

const availability = (node, wanted, title, says) => ({
  title,
  says: () => says,
  command: () => `docker node update --availability ${wanted} ${word(nodeName(node.ID))}`,
  run: () => updateNode(node.ID, (spec) => { spec.Availability = wanted; }),
});

const removeNode = (node) => ({
  title: 'Remove',
  grave: true,
  says: () => `${nodeName(node.ID)} is removed from the cluster. To return, it must join again.`,
  command: () => `docker node rm ${word(nodeName(node.ID))}`,
  run: async () => {
    await call('DELETE', `nodes/${node.ID}`);
    location.hash = '#/';
  },
});

export const serviceActions = (service, links) => row(links, [
  mode(service) === 'Replicated' && scale(service),
  service.Spec.TaskTemplate.ContainerSpec && updateImage(service),
  service.PreviousSpec && rollBack(service),
  !/Job$/.test(mode(service)) && restart(service),
  removeService(service),
]);

export const stackActions = (name) => row([], [removeStack(name)]);

export const nodeActions = (node) => row([], [
  node.Spec.Availability === 'active'
    ? availability(node, 'drain', 'Drain', `${leaving(node.ID)} No new tasks are scheduled on ${nodeName(node.ID)} until it is activated.`.trim())
    : availability(node, 'active', 'Activate', `${nodeName(node.ID)} accepts new tasks again. Running tasks are not moved back.`),
  node.Status.State === 'down' && !node.ManagerStatus && removeNode(node),
]);

const row = (links, actions) => h('p', { key: 'actions', class: 'actions' }, links, actions.filter(Boolean).map((action) =>
  h('button', { key: action.title, type: 'button', class: action.grave ? 'grave' : '', onclick: () => ask(action) }, `${action.title} …`)));

/** Says what an action does, and does it when that is wanted. */
function ask(action) {
  const dialog = document.createElement('dialog');
  const state = { value: action.field?.value ?? '', error: '', busy: false, copied: false };
  const change = (news) => {
    Object.assign(state, news);
    draw();
  };
  const run = async (event) => {
    event.preventDefault();
    if (state.busy || action.check?.(state.value)) {
      return;
    }
    change({ busy: true, error: '' });
    try {
      await action.run(state.value);
      dialog.close();
      say(`${action.title}: done`);
      lookAgain();
    } catch (error) {
      change({ busy: false, error: error instanceof Refusal ? error.message : String(error) });
    }
  };
  const copy = async (command) => {
    await navigator.clipboard.writeText(command);
    change({ copied: true });
  };
  const draw = () => {
    const wrong = action.check?.(state.value) ?? '';
    const command = action.command(state.value);
    fill(dialog, [h('form', { method: 'dialog', onsubmit: run },
      h('h2', { id: 'action' }, action.title),
      action.field && h('label', {}, action.field.label,
        h('input', { ...action.field, label: null, value: state.value, oninput: (event) => change({ value: event.target.value.trim(), copied: false }) })),
      h('p', { class: wrong ? 'reason' : '', 'aria-live': 'polite' }, wrong || action.says(state.value)),
      !wrong && h('div', { class: 'command' },
        h('pre', {}, command),
        h('button', { type: 'button', onclick: () => copy(command) }, state.copied ? 'Copied' : 'Copy')),
      state.error && h('p', { class: 'reason', role: 'alert' }, state.error),
      h('p', { class: 'actions' },
        h('button', { class: action.grave ? 'grave main' : 'main', disabled: state.busy || Boolean(wrong) }, state.busy ? 'Working …' : action.title),
        h('button', { type: 'button', onclick: () => dialog.close() }, 'Cancel')))]);
  };
  dialog.setAttribute('aria-labelledby', 'action');
  dialog.addEventListener('close', () => dialog.remove());
  document.body.append(dialog);
  draw();
  dialog.showModal();
  dialog.querySelector('input')?.select();
}
