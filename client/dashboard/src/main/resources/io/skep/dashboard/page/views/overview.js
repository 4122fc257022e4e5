// The cluster: what needs attention, the totals, the nodes with their tasks, the services and the latest events.

import { h } from '../lib/dom.js';
import { formatBytes, formatNumber, formatPercent, plural } from '../lib/format.js';
import { routeTo } from '../lib/route.js';
import { cluster } from '../state/cluster.js';
import { currentTasksOfNode, hasFailed, isJob, nodeName, replicaCounts, serviceName, sortedNodes, totalReplicas } from '../state/model.js';
import { timeline } from '../state/timeline.js';
import { hostUsage } from '../state/usage.js';
import { attention, statusLinks } from '../ui/attention.js';
import { bar, card, columns, empty, link, pageHeader, relativeTime, search } from '../ui/components.js';
import { describeEntry, eventList } from '../ui/event-list.js';
import { nodeCards } from '../ui/node-cards.js';
import { serviceTable } from '../ui/service-table.js';

const FINDINGS_SHOWN = 5;
const EVENTS_SHOWN = 8;

/**
 * @param {string} label
 * @param {string} section the view that it links to
 * @param {string} value
 * @param {string} detail
 * @param {import('../lib/dom.js').Child} gauge
 */
const tile = (label, section, value, detail, gauge) => h('a', { class: 'tile', href: routeTo(section) },
  h('span', { class: 'quiet' }, label), h('span', {}, h('b', {}, value), ' ', h('small', {}, detail)), gauge);

/**
 * @param {string} label
 * @param {string} section
 * @param {number} good
 * @param {number} total
 */
const countTile = (label, section, good, total) =>
  tile(label, section, formatNumber(good), `of ${formatNumber(total)}`, bar(good / total, good < total ? 'warning' : 'ok'));

function totals() {
  const nodes = [...cluster.nodes.values()];
  const services = [...cluster.services.values()].filter((service) => !isJob(service));
  const tasks = totalReplicas(services);
  const hosts = nodes.flatMap((node) => hostUsage(node.ID) ?? []);
  /**
   * @param {string} label
   * @param {'CPU' | 'MemoryUsedBytes' | 'DiskUsedBytes'} usedField
   * @param {'CPUs' | 'MemoryBytes' | 'DiskBytes'} totalField
   * @param {(total: number) => string} format
   */
  const usageTile = (label, usedField, totalField, format) => {
    const [used, total] = [usedField, totalField].map((field) => hosts.reduce((sum, host) => sum + host[field], 0));
    const scope = hosts.length > 0 && hosts.length < nodes.length ? ` of ${plural(hosts.length, 'node')}` : '';
    return tile(label + scope, 'nodes', total ? formatPercent(used / total) : '–', total ? `of ${format(total)}` : '', bar(used / total));
  };
  return h('div', { class: 'tiles' },
    countTile('Nodes ready', 'nodes', nodes.filter((node) => node.Status.State === 'ready').length, nodes.length),
    countTile('Services healthy', 'services', services.map(replicaCounts).filter(({ running, desired }) => running >= desired).length, services.length),
    countTile('Tasks running', 'services', tasks.running, tasks.desired),
    usageTile('CPU', 'CPU', 'CPUs', (cores) => plural(cores, 'core')),
    usageTile('Memory', 'MemoryUsedBytes', 'MemoryBytes', formatBytes),
    usageTile('Disk', 'DiskUsedBytes', 'DiskBytes', formatBytes));
}

/** Routine task changes are left to the events view. */
function latestEvents() {
  const entries = timeline().filter(({ task }) => !task || hasFailed(task)).slice(0, EVENTS_SHOWN);
  return card({ title: 'Latest events', aside: link('All events', 'events') },
    entries.length > 0 ? eventList(entries.map(describeEntry), relativeTime) : empty('No events yet.'));
}

export default function overview() {
  const { field, matches, active } = search('Search nodes and services');
  const nodes = sortedNodes().filter(({ ID }) =>
    matches(nodeName(ID)) || currentTasksOfNode(ID).some((task) => matches(serviceName(task.serviceId))));
  const services = [...cluster.services.values()].filter(({ Spec }) => matches(Spec.Name, Spec.TaskTemplate.ContainerSpec?.Image));
  return [
    pageHeader({ title: 'Overview', subtitle: statusLinks(), actions: field }),
    attention(FINDINGS_SHOWN),
    totals(),
    h('h2', { class: 'visually-hidden' }, 'Nodes'),
    active && nodes.length === 0 ? card('', empty('No node matches your search or runs such a service.')) : nodeCards(nodes),
    columns(
      [card({ title: 'Services', aside: link('All services', 'services') },
        serviceTable(services, { brief: true, whenEmpty: active ? 'No service matches your search.' : undefined }))],
      [latestEvents()]),
  ];
}
