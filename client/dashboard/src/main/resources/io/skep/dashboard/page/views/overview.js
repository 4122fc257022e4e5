// The first view: what needs attention, the cluster's totals, the nodes with their tasks, the services and the latest events.

import { h } from '../lib/dom.js';
import { formatBytes, formatNumber, formatPercent, plural } from '../lib/format.js';
import { redraw } from '../lib/redraw.js';
import { routeTo } from '../lib/route.js';
import { cluster } from '../state/cluster.js';
import { clusterStatus } from '../state/findings.js';
import { currentTasksOfNode, hasFailed, isJob, nodeName, replicaCounts, serviceName, sortedNodes, totalReplicas } from '../state/model.js';
import { timeline } from '../state/timeline.js';
import { hostUsage } from '../state/usage.js';
import { bar, card, columns, empty, link, notice, pageHeader, relativeTime, search, whenLoaded } from '../ui/components.js';
import { describeEntry, eventList } from '../ui/event-list.js';
import { findingsList } from '../ui/findings-list.js';
import { nodeCards } from '../ui/node-cards.js';
import { operationsCard } from '../ui/operations-card.js';
import { serviceTable } from '../ui/service-table.js';

const FINDINGS_SHOWN = 5;
const EVENTS_SHOWN = 8;

let showAllFindings = false;

/** @param {Api.Status} status */
function attention({ Findings, Notices = [], More = 0 }) {
  const unprotected = Notices.filter(({ Kind }) => Kind === 'backup');
  if (Findings.length === 0 && unprotected.length > 0) {
    return notice('warning', h('b', {}, `No backup protects ${plural(unprotected.length, 'mount')}.`), ' ', link('List the mounts', 'volumes'));
  }
  const exposed = Notices.filter(({ Code }) => Code === 'app_unprotected' || Code === 'app_would_wait');
  if (Findings.length === 0 && exposed.length > 0) {
    return notice('warning', h('b', {}, `${plural(exposed.length, 'app')} may not survive the loss of a node.`), ' For the next steps, run skep status --all.');
  }
  if (Findings.length === 0) {
    return cluster.loaded && !cluster.error && notice('ok', h('b', {}, 'Nothing needs attention.'));
  }
  const toggle = () => {
    showAllFindings = !showAllFindings;
    redraw();
  };
  const aside = Findings.length > FINDINGS_SHOWN &&
    h('button', { type: 'button', class: 'small', onclick: toggle }, showAllFindings ? 'Show fewer' : `Show all ${Findings.length}`);
  return card({ title: 'Needs attention', aside },
    findingsList(showAllFindings ? Findings : Findings.slice(0, FINDINGS_SHOWN)),
    showAllFindings && More > 0 && empty(`And ${plural(More, 'more problem')}.`));
}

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
  const status = clusterStatus();
  const acknowledged = status.data?.Acknowledged?.length;
  const subtitle = [link('Availability', 'availability'), ' · ', link('All findings', 'findings'), acknowledged ? ` (${acknowledged} acknowledged)` : ''];
  return [
    pageHeader({ title: 'Overview', subtitle, actions: field }),
    !(status.error && cluster.error) && whenLoaded(status, attention),
    operationsCard(status.data?.Operations),
    cluster.loaded && [
      totals(),
      h('h2', { class: 'visually-hidden' }, 'Nodes'),
      active && nodes.length === 0 ? card('', empty('No node matches your search or runs such a service.')) : nodeCards(nodes),
      columns(
        [card({ title: 'Services', aside: link('All services', 'services') },
          serviceTable(services, { brief: true, whenEmpty: active ? 'No service matches your search.' : undefined }))],
        [latestEvents()]),
    ],
  ];
}
