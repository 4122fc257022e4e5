// What is known of one service, task, board or stack.

import { nodeActions, serviceActions, stackActions } from './actions.js';
import { get } from './api.js';
import { hasBackupTrouble } from './backups.js';
import { changed, cluster, earlier, isPresent, mood, nodeName, replicas, serviceName, stackOf, taskName } from './cluster.js';
import { h } from './dom.js';
import { log } from './logs.js';
import { plots } from './plot.js';
import { mode, progress, services } from './services.js';
import { terminal } from './terminal.js';
import { ago, bytes, count, image, platform, port } from './words.js';

const WHY_FRESH_MILLIS = 3000;
const why = { of: '', at: 0, answer: null };

/** Asks the managers why, and again when something may have changed; the last answer stays until then. */
function ask(type, id) {
  const of = `${type} ${id}`;
  if (why.of === of && Date.now() - why.at < WHY_FRESH_MILLIS) {
    return;
  }
  Object.assign(why, { of, at: Date.now(), answer: why.of === of ? why.answer : null });
  get(`skep/why/${encodeURIComponent(id)}`, { type })
    .then((answer) => why.of === of && Object.assign(why, { answer }))
    .catch((error) => why.of === of && Object.assign(why, { answer: error.status === 404 && /page not found/.test(error.message) ? null : { Summary: error.message, Findings: [] } }))
    .finally(changed);
}

const names = (object, key) => {
  const known = (object[key] ?? []).join(', ');
  // What may not be named is only counted.
  return !object.More ? known : known ? `${known} and ${object.More} more` : `${object.More} ${object.More === 1 ? 'node' : 'nodes'}`;
};

/** The answer of skep why, as text. */
function explanation(type, id) {
  ask(type, id);
  const answer = why.answer;
  if (!answer) {
    return null;
  }
  return h('section', { key: 'why', class: 'why' },
    h('h2', {}, 'Diagnosis'),
    h('p', {}, `${answer.Name ? `${answer.Name}: ` : ''}${answer.Summary}`),
    (answer.Findings ?? []).map((finding) => h('div', { class: 'finding' },
      h('p', {}, h('b', {}, names(finding, 'Subjects')), ` ${finding.Text}`),
      finding.Nodes?.length > 0 && h('dl', {}, finding.Nodes.map((node) => [
        h('dt', {}, names(node, 'Names')), h('dd', {}, (node.Reasons ?? []).join('; '))])),
      (finding.Hints ?? []).map((hint) => h('div', { class: 'hint' },
        h('p', {}, hint.Text), hint.Command && h('pre', {}, hint.Command))))));
}

const back = h('a', { key: 'back', class: 'back', href: '#/' }, 'All services');

const fact = (name, value) => value && [h('dt', {}, name), h('dd', {}, value)];

function tasksTable(tasks, title, place) {
  return h('section', { key: title },
    h('h2', {}, title),
    h('table', { class: 'tasks' }, h('tbody', {}, tasks.map((task) =>
      h('tr', { key: task.id },
        h('th', { scope: 'row' }, h('i', { class: `cell ${mood(task)}`, 'aria-hidden': 'true' }), h('a', { href: `#/task/${task.id}` }, place(task))),
        h('td', {}, mood(task) === 'leaving' && task.state === 'running' ? 'stopping' : task.state, task.error && h('span', { class: 'reason' }, task.error)),
        h('td', { class: 'figure quiet' }, ago(task.since)))))));
}

function service(id) {
  const found = cluster.services.get(id);
  if (!found) {
    return h('p', { class: 'empty' }, 'This service no longer exists.');
  }
  const { running, wanted } = replicas(found);
  const update = progress(found);
  const tasks = (cluster.ofService.get(id) ?? []).filter(isPresent).sort((a, b) => a.slot - b.slot || nodeName(a.node).localeCompare(nodeName(b.node)));
  const template = found.Spec.TaskTemplate;
  const stack = stackOf(found);
  return [
    h('h1', { key: 'name' }, found.Spec.Name),
    h('dl', { key: 'facts', class: 'facts' },
      fact('Replicas', `${running} of ${wanted}${mode(found) === 'Global' ? ', one per node' : ''}`),
      fact('Image', image(template.ContainerSpec?.Image)),
      fact('Ports', (found.Endpoint?.Ports ?? []).map(port).join(', ')),
      fact('Stack', stack && h('a', { href: `#/stack/${encodeURIComponent(stack)}` }, stack)),
      fact('Update', update && `${update.word}, ${update.done} of ${update.of}${update.message ? `: ${update.message}` : ''}`),
      fact('Constraints', (template.Placement?.Constraints ?? []).join(', '))),
    serviceActions(found, readers('service', id, ['logs'])),
    running < wanted && explanation('service', id),
    plots(id),
    tasksTable(tasks, 'Tasks', (task) => `${task.slot ? `${task.slot} on ` : ''}${nodeName(task.node) || 'no node'}`),
  ];
}

function task(id) {
  const found = cluster.tasks.get(id);
  if (!found) {
    return h('p', { class: 'empty' }, 'This task no longer exists; its service may have newer tasks.');
  }
  const before = earlier(found);
  return [
    h('h1', { key: 'name' }, taskName(found)),
    h('dl', { key: 'facts', class: 'facts' },
      fact('State', `${found.state} for ${ago(found.since)}`),
      fact('Error', found.error),
      fact('Node', found.node && h('a', { href: `#/node/${found.node}` }, nodeName(found.node))),
      fact('Service', h('a', { href: `#/service/${found.service}` }, serviceName(found.service))),
      fact('Image', image(found.image))),
    h('p', { key: 'actions', class: 'actions' }, readers('task', id, [found.container && 'logs', found.state === 'running' && 'terminal'])),
    (mood(found) !== 'running' || before.length > 0) && explanation('task', id),
    plots(id),
    before.length > 0 && tasksTable(before, 'Previous tasks', (each) => nodeName(each.node) || 'no node'),
  ];
}

function node(id) {
  const found = cluster.nodes.get(id);
  if (!found) {
    return h('p', { class: 'empty' }, 'This node is no longer part of the cluster.');
  }
  const resources = found.Description?.Resources ?? {};
  const tasks = (cluster.ofNode.get(id) ?? []).filter(isPresent);
  return [
    h('h1', { key: 'name' }, nodeName(id)),
    h('dl', { key: 'facts', class: 'facts' },
      fact('State', [found.Status.State, found.Status.Message].filter(Boolean).join(', ')),
      fact('Availability', { active: 'active', pause: 'pause (no new tasks)', drain: 'drain (no tasks)' }[found.Spec.Availability]),
      fact('Role', found.ManagerStatus ? `manager, ${found.ManagerStatus.Leader ? 'leader' : found.ManagerStatus.Reachability}` : 'worker'),
      fact('Address', found.Status.Addr),
      fact('Platform', platform(found.Description ?? {})),
      fact('Resources', `${count(resources.NanoCPUs / 1e9, 'core')}, ${bytes(resources.MemoryBytes)}`),
      fact('Engine', found.Description?.Engine?.EngineVersion),
      fact('Labels', Object.entries(found.Spec.Labels ?? {}).map(([name, value]) => `${name}=${value}`).join(', '))),
    nodeActions(found),
    (found.Status.State !== 'ready' || found.Spec.Availability !== 'active' || hasBackupTrouble(id)) && explanation('node', id),
    plots(id),
    tasksTable(tasks, 'Tasks', taskName),
  ];
}

function stack(name) {
  return [h('h1', { key: 'name' }, name), stackActions(name), services('', name)];
}

const READERS = { logs: 'Logs', terminal: 'Terminal' };

const readers = (kind, id, names) => names.filter(Boolean).map((name) =>
  h('a', { key: name, class: 'button', href: `#/${kind}/${id}/${name}` }, READERS[name]));

/** A log or a terminal has the place to itself. */
function reader(kind, id, name) {
  const subject = kind === 'service' ? serviceName(id) : taskName(cluster.tasks.get(id) ?? { service: '', node: '' });
  return [
    h('a', { key: 'back', class: 'back', href: `#/${kind}/${id}` }, subject),
    h('h1', { key: 'name', class: 'unseen' }, `${READERS[name]} of ${subject}`),
    name === 'logs' ? log(kind, id) : terminal(cluster.tasks.get(id)),
  ];
}

/** Returns what the address names. */
export function details(kind, id, more) {
  if ((more === 'logs' && (kind === 'service' || kind === 'task')) || (more === 'terminal' && kind === 'task')) {
    return reader(kind, id, more);
  }
  const shown = { service, task, node, stack }[kind];
  return [back, shown ? shown(id) : h('p', { class: 'empty' }, 'Page not found.')].flat();
}
