// The picture of the cluster: boards on a shelf, and on each the cells that are its tasks.

import { cluster, earlier, isPresent, mood, nodeName, stackOf, taskName } from './cluster.js';
import { h } from './dom.js';
import { current } from './usage.js';
import { ago, bytes, count, platform } from './words.js';

const WORDS = { running: 'is running', coming: 'is starting', failed: 'failed', leaving: 'is stopping', over: 'has finished' };

/** Cells of one service stand side by side, services of one stack too. */
function inOrder(tasks) {
  const key = (task) => {
    const service = cluster.services.get(task.service);
    return service ? `${stackOf(service)} ${service.Spec.Name}` : task.service;
  };
  const keys = new Map(tasks.map((task) => [task, key(task)]));
  return tasks.sort((a, b) => (keys.get(a) < keys.get(b) ? -1 : keys.get(a) > keys.get(b) ? 1 : a.slot - b.slot));
}

function cell(task, chosen, previous) {
  const name = taskName(task);
  const feeling = mood(task);
  // One that comes again after a failure is told apart from one that comes for the first time.
  const again = feeling === 'coming' && mood(earlier(task)[0] ?? task) === 'failed';
  const apart = previous && previous.service !== task.service;
  return h('a', {
    key: task.id,
    href: `#/task/${task.id}`,
    class: `cell ${again ? 'again' : feeling}${chosen.task === task.id ? ' chosen' : ''}${apart ? ' apart' : ''}`,
    'data-service': task.service,
    'aria-label': `${name} ${again ? 'is restarting after a failure' : WORDS[feeling]}`,
    title: `${name}: ${task.error || task.state}`,
    // One stop for the Tab key on each board; arrows go on from there.
    tabindex: previous ? '-1' : '0',
  });
}

const cells = (tasks, chosen) => inOrder(tasks).map((task, i, all) => cell(task, chosen, all[i - 1]));

function gauge(label, part, text) {
  return h('span', { class: 'gauge' },
    h('span', { class: 'label' }, label),
    h('span', { class: 'track', 'aria-hidden': 'true' },
      h('span', { class: `level${part > 0.85 ? ' high' : ''}`, style: { width: `${Math.min(100, part * 100).toFixed(1)}%` } })),
    h('span', { class: 'figure' }, text));
}

function load(node) {
  const used = current(node.ID);
  const resources = node.Description?.Resources ?? {};
  const all = resources.NanoCPUs / 1e9;
  if (!used || Number.isNaN(used.cores)) {
    return h('p', { class: 'load' },
      h('span', { class: 'quiet' }, `${count(all || 0, 'core')}, ${bytes(resources.MemoryBytes ?? 0)}`));
  }
  return h('p', { class: 'load' },
    gauge('cpu', used.cores / all, `${Math.round((100 * used.cores) / all)} %`),
    gauge('mem', used.memory / resources.MemoryBytes, bytes(used.memory)));
}

const stateOf = (node) => {
  if (node.Status.State !== 'ready') {
    return node.Status.State;
  }
  return node.Spec.Availability === 'active' ? '' : { drain: 'drained', pause: 'paused' }[node.Spec.Availability];
};

const boards = new Map();

/** Returns a board as it was made before, unless something on it has changed: most do not when one does. */
function board(node, chosen) {
  const all = cluster.ofNode.get(node.ID) ?? [];
  const mark = `${chosen.node === node.ID} ${all.some((task) => task.id === chosen.task) ? chosen.task : ''}`;
  const used = current(node.ID);
  const known = boards.get(node.ID);
  if (known && known.node === node && known.mark === mark && known.cores === used?.cores && known.memory === used?.memory
    && known.all.length === all.length && known.all.every((task, i) => task === all[i])) {
    return known.made;
  }
  const made = makeBoard(node, chosen, all.filter(isPresent));
  boards.set(node.ID, { node, mark, all, made, cores: used?.cores, memory: used?.memory });
  return made;
}

function makeBoard(node, chosen, tasks) {
  const state = stateOf(node);
  const name = nodeName(node.ID);
  const leads = node.ManagerStatus ? (node.ManagerStatus.Leader ? 'leader' : 'manager') : '';
  return h('li', { key: node.ID, class: `board ${state || 'ready'}${chosen.node === node.ID ? ' chosen' : ''}` },
    h('div', { class: 'who' },
      h('a', { class: 'name', href: `#/node/${node.ID}` }, name),
      h('span', { class: 'quiet' }, platform(node.Description ?? {}), leads && ` · ${leads}`),
      state && h('strong', { class: 'state' }, state)),
    h('div', { class: 'comb', role: 'group', 'aria-label': `${count(tasks.length, 'task')} on ${name}` }, cells(tasks, chosen)),
    load(node));
}

/** Tasks that no board has, which is what most people come to look for. */
function unplaced(chosen) {
  const tasks = (cluster.ofNode.get('') ?? []).filter(isPresent);
  if (!tasks.length) {
    return null;
  }
  const oldest = tasks.reduce((a, b) => (a.created < b.created ? a : b));
  return h('li', { key: 'none', class: 'board none' },
    h('div', { class: 'who' },
      h('span', { class: 'name' }, 'Unscheduled'),
      h('span', { class: 'quiet' }, `pending for ${ago(oldest.created)}`)),
    h('div', { class: 'comb', role: 'group', 'aria-label': `${count(tasks.length, 'task')} not assigned to a node` }, cells(tasks, chosen)),
    h('p', { class: 'load' }, h('a', { href: `#/service/${oldest.service}` }, 'Why?')));
}

/** Returns the shelf. The chosen things of the address are marked. */
export function shelf(chosen) {
  const nodes = [...cluster.nodes.values()].sort((a, b) =>
    nodeName(a.ID).localeCompare(nodeName(b.ID), undefined, { numeric: true }));
  return [
    h('ul', { class: `boards ${cluster.tasks.size > 600 ? 'small' : cluster.tasks.size > 150 ? 'middle' : 'large'}${nodes.length > 12 ? ' many' : ''}`, onkeydown: walk }, unplaced(chosen), nodes.map((node) => board(node, chosen))),
    h('p', { class: 'legend', 'aria-hidden': 'true' },
      ['running', 'coming', 'again', 'failed', 'leaving'].map((word) =>
        h('span', { key: word }, h('i', { class: `cell ${word}` }), { coming: 'starting', again: 'restarting after a failure', leaving: 'stopping' }[word] ?? word))),
  ];
}

/** Arrow keys go from cell to cell, and up and down from board to board. */
function walk(event) {
  const from = event.target.closest('.cell');
  const by = { ArrowRight: 1, ArrowLeft: -1 }[event.key];
  const down = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (!from || !(by || down)) {
    return;
  }
  event.preventDefault();
  if (by) {
    (by > 0 ? from.nextElementSibling : from.previousElementSibling)?.focus();
    return;
  }
  const combs = [...document.querySelectorAll('.comb:not(:empty)')];
  const next = combs[combs.indexOf(from.parentElement) + down];
  const at = [...from.parentElement.children].indexOf(from);
  (next?.children[at] ?? next?.lastElementChild)?.focus();
}
