// The services, by stack.

import { cluster, complaint, replicas, shortName, stackOf } from './cluster.js';
import { h } from './dom.js';
import { image, port } from './words.js';

const UPDATES = {
  updating: 'updating',
  paused: 'update paused',
  rollback_started: 'rolling back',
  rollback_paused: 'rollback paused',
};

/** How far an update is: tasks that have the new image and settings are those made since it began. */
export function progress(service) {
  const status = service.UpdateStatus;
  const word = UPDATES[status?.State];
  if (!word) {
    return null;
  }
  const tasks = (cluster.ofService.get(service.ID) ?? []).filter((task) => task.desired === 'running');
  const done = tasks.filter((task) => task.created >= status.StartedAt && task.state === 'running').length;
  return { word, done, of: replicas(service).wanted, message: status.Message ?? '' };
}

export const mode = (service) => Object.keys(service.Spec.Mode)[0] ?? '';

function row(service) {
  const { running, wanted } = replicas(service);
  const lacks = running < wanted;
  const update = progress(service);
  const reason = lacks ? complaint(service) : '';
  const ports = (service.Endpoint?.Ports ?? []).map(port).join(' ');
  return [h('tr', { key: service.ID, class: lacks ? 'lacks' : '', 'data-service': service.ID },
    h('th', { scope: 'row' },
      h('a', { href: `#/service/${service.ID}` }, shortName(service)),
      update && h('span', { class: 'update' }, `${update.word}, ${update.done} of ${update.of}`)),
    h('td', { class: 'figure' }, h('span', { 'aria-label': `${running} of ${wanted} running` }, `${running}/${wanted}`)),
    h('td', { class: 'image' }, image(service.Spec.TaskTemplate.ContainerSpec?.Image)),
    h('td', { class: 'ports' }, ports)),
  reason && h('tr', { key: `${service.ID} reason`, class: 'note' }, h('td', { colspan: '4', class: 'reason' }, reason))];
}

export function services(search, stack) {
  const stacks = new Map();
  const all = [...cluster.services.values()]
    .filter((service) => stack === undefined || stackOf(service) === stack)
    .filter((service) => `${service.Spec.Name} ${service.Spec.TaskTemplate.ContainerSpec?.Image}`.toLowerCase().includes(search.toLowerCase()))
    .sort((a, b) => a.Spec.Name.localeCompare(b.Spec.Name, undefined, { numeric: true }));
  all.forEach((service) => stacks.set(stackOf(service), [...(stacks.get(stackOf(service)) ?? []), service]));
  const names = [...stacks.keys()].sort((a, b) => (a === '' ? 1 : b === '' ? -1 : a.localeCompare(b)));
  if (!cluster.services.size) {
    return h('p', { class: 'empty' }, 'No services yet. Create one with ', h('code', {}, 'docker service create'), ' or ', h('code', {}, 'docker stack deploy'), '.');
  }
  if (!all.length) {
    return h('p', { class: 'empty' }, 'No service name or image matches your search.');
  }
  return h('table', { class: 'services', 'aria-label': 'Services' },
    h('thead', {}, h('tr', {},
      h('th', { scope: 'col' }, 'Service'),
      h('th', { scope: 'col', class: 'figure' }, 'Replicas'),
      h('th', { scope: 'col', class: 'image' }, 'Image'),
      h('th', { scope: 'col', class: 'ports' }, 'Ports'))),
    names.map((name) => h('tbody', { key: name || ' ' },
      h('tr', { class: 'stack' }, h('th', { colspan: '4', scope: 'rowgroup' },
        name ? h('a', { href: `#/stack/${encodeURIComponent(name)}` }, name) : names.length > 1 ? 'no stack' : 'services')),
      stacks.get(name).map(row))));
}
