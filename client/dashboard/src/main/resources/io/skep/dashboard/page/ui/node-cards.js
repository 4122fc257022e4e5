// Nodes as cards, with their host's usage, their conditions and their tasks.

import { h } from '../lib/dom.js';
import { compareText, formatBytes, formatCores, formatPercent, plural } from '../lib/format.js';
import { routeTo } from '../lib/route.js';
import { findingsAbout, severityTone } from '../state/findings.js';
import {
  currentTasksOfNode, nodeAddress, nodeName, nodePlatform, nodeRole, nodeStatus, serviceName, taskName, taskStatus, urgency, worstStatus,
} from '../state/model.js';
import { currentUsage, hostUsage, missingUsageReason } from '../state/usage.js';
import { badge, bar, joined, link, quiet } from './components.js';
import { icon } from './icons.js';

/** @typedef {import('../state/cluster.js').Task} Task */
/** @typedef {'detailed' | 'normal' | 'compact'} Density */

const TASK_ROWS_MAX = 10;
const CHIPS_MAX = 12;
const CONDITIONS_MAX = 2;

/**
 * @param {string} label
 * @param {number} used
 * @param {number} total
 * @param {string} detail
 */
const meter = (label, used, total, detail) => h('div', { class: 'meter', title: detail },
  h('span', {}, quiet(label), ' ', h('b', {}, total > 0 ? formatPercent(used / total) : '–')),
  bar(used / total),
  h('small', {}, detail));

/**
 * Returns "1.5 of 8.0 GiB", with the unit only once if both have the same.
 * @param {number} used
 * @param {number} total
 */
const formatShare = (used, total) => `${formatBytes(used)} of ${formatBytes(total)}`.replace(/ (\w+)( of \S+ \1)$/, '$2');

/** @param {Api.Node} node */
export function hostMeters(node) {
  const host = hostUsage(node.ID);
  if (!host) {
    const { NanoCPUs = 0, MemoryBytes = 0 } = node.Description?.Resources ?? {};
    return h('p', { class: 'meters-missing quiet' }, `${plural(NanoCPUs / 1e9, 'core')}, ${formatBytes(MemoryBytes)}. ${missingUsageReason(node.ID)}`);
  }
  return h('div', { class: 'meters' },
    meter('CPU', host.CPU, host.CPUs, `${host.CPU.toFixed(1)} of ${plural(host.CPUs, 'core')}`),
    meter('Memory', host.MemoryUsedBytes, host.MemoryBytes, formatShare(host.MemoryUsedBytes, host.MemoryBytes)),
    meter('Disk', host.DiskUsedBytes, host.DiskBytes, formatShare(host.DiskUsedBytes, host.DiskBytes)));
}

/**
 * @typedef {object} TaskGroup
 * @property {Task[]} tasks of one service
 * @property {string} name
 * @property {import('../state/model.js').Status} status the worst one
 */

/**
 * Returns the groups by name, those with a problem first.
 * @param {Task[][]} groups
 * @param {(task: Task) => string} nameOf
 * @returns {TaskGroup[]}
 */
const describeGroups = (groups, nameOf) => groups
  .map((tasks) => ({ tasks, name: nameOf(tasks[0]), status: worstStatus(tasks.map(taskStatus)) }))
  .sort((a, b) => Math.min(2, urgency(a.status)) - Math.min(2, urgency(b.status)) || compareText(a.name, b.name));

/**
 * A card is one stop for the Tab key; the arrow keys move on from there.
 * @param {TaskGroup} group
 * @param {number} index
 * @param {import('../lib/dom.js').Child[]} children
 */
function groupLink({ tasks, name, status }, index, ...children) {
  const [{ id, serviceId, error }] = tasks;
  return h('a', {
    key: name,
    href: tasks.length === 1 ? routeTo('task', id) : routeTo('service', serviceId),
    class: status.tone,
    title: `${name}: ${error || status.label}`,
    tabindex: index > 0 ? -1 : undefined,
    'data-service': serviceId,
    'data-tasks': tasks.length,
  }, h('i', { class: 'dot' }), h('span', { class: 'name' }, name), children);
}

/** @param {Task[]} tasks */
const taskRows = (tasks) => h('div', { class: 'task-links rows' },
  describeGroups(tasks.map((task) => [task]), taskName).map((group, index) => {
    const usage = group.status.tone === 'ok' && currentUsage(group.tasks[0].id);
    return groupLink(group, index, usage
      ? [quiet(formatCores(usage.cpu)), quiet(formatBytes(usage.memory))]
      : h('span', { class: 'state' }, group.status.label));
  }));

/**
 * @param {Task[]} tasks
 * @param {string[]} moreRoute
 */
function serviceChips(tasks, moreRoute) {
  const groups = describeGroups([...Map.groupBy(tasks, (task) => task.serviceId).values()], (task) => serviceName(task.serviceId));
  const hidden = groups.slice(CHIPS_MAX);
  return h('div', { class: 'task-links chips' },
    groups.slice(0, CHIPS_MAX).map((group, index) => groupLink(group, index,
      group.tasks.length > 1 && quiet(`×${group.tasks.length}`),
      h('span', { class: group.status.tone === 'ok' ? 'visually-hidden' : 'state' }, group.status.label))),
    hidden.length > 0 && h('a', { href: routeTo(...moreRoute), tabindex: -1, 'data-tasks': hidden.flatMap((group) => group.tasks).length },
      `${hidden.length} more`));
}

/**
 * @param {Api.Node} node
 * @param {Density} density
 */
function nodeCard(node, density) {
  const tasks = currentTasksOfNode(node.ID);
  const status = nodeStatus(node);
  const temperature = hostUsage(node.ID)?.Temperature;
  const conditions = findingsAbout(node.ID).filter((finding) => finding.Kind !== 'node');
  return h('li', { key: node.ID, class: `node-card ${status.tone}` },
    h('header', {}, h('h3', {}, link(nodeName(node.ID), 'node', node.ID)), badge(status)),
    h('p', { class: 'quiet' }, joined([
      nodeRole(node),
      plural(tasks.length, 'task'),
      density !== 'compact' && nodePlatform(node),
      density === 'detailed' && nodeAddress(node),
      temperature !== undefined && `${Math.round(temperature)} °C`,
    ], ' · ')),
    hostMeters(node),
    conditions.slice(0, CONDITIONS_MAX).map(({ Severity, Message }) =>
      h('p', { class: `condition ${Severity}`, title: Message }, icon(severityTone(Severity)), h('span', {}, Message))),
    conditions.length > CONDITIONS_MAX && h('p', { class: 'quiet' }, plural(conditions.length - CONDITIONS_MAX, 'more condition')),
    tasks.length > 0 && (density === 'detailed' && tasks.length <= TASK_ROWS_MAX ? taskRows(tasks) : serviceChips(tasks, ['node', node.ID])));
}

/** @param {KeyboardEvent} event */
function moveFocus(event) {
  const from = /** @type {HTMLElement} */ (event.target);
  const group = from.closest('.task-links');
  const step = { ArrowRight: 1, ArrowDown: 1, ArrowLeft: -1, ArrowUp: -1 }[event.key];
  if (!group || !step || event.altKey) {
    return;
  }
  event.preventDefault();
  // Chips wrap, so there the vertical arrows skip to another card.
  const byCard = group.matches('.chips') && (event.key === 'ArrowDown' || event.key === 'ArrowUp');
  const links = [...document.querySelectorAll(byCard ? '.task-links a:first-child' : '.task-links a')];
  /** @type {HTMLElement | undefined} */ (links[links.indexOf(byCard ? group.children[0] : from) + step])?.focus();
}

/** @param {Api.Node[]} nodes */
export function nodeCards(nodes) {
  const density = nodes.length <= 4 ? 'detailed' : nodes.length <= 12 ? 'normal' : 'compact';
  const unscheduled = currentTasksOfNode('');
  return h('div', { class: 'nodes', onkeydown: moveFocus },
    unscheduled.length > 0 && h('div', { class: 'unscheduled' },
      h('h3', {}, `${plural(unscheduled.length, 'task')} without a node`), serviceChips(unscheduled, ['services'])),
    h('ul', { class: `node-cards ${density}` }, nodes.map((node) => nodeCard(node, density))));
}
