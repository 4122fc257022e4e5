// The table of nodes.

import { h } from '../lib/dom.js';
import { formatPercent } from '../lib/format.js';
import { findingsAbout } from '../state/findings.js';
import { currentTasksOfNode, nodeAddress, nodeName, nodePlatform, nodeRole, nodeStatus, sortedNodes, urgency } from '../state/model.js';
import { hostUsage } from '../state/usage.js';
import { badge, bar, card, link, pageHeader, search } from '../ui/components.js';
import { table } from '../ui/table.js';

/**
 * @param {string} title
 * @param {(host: Api.HostUsage) => number} fraction
 * @returns {import('../ui/table.js').Column<Api.Node>}
 */
function hostColumn(title, fraction) {
  /** @param {Api.Node} node */
  const sortKey = (node) => {
    const host = hostUsage(node.ID);
    return host ? fraction(host) : -1;
  };
  return {
    title,
    style: 'number',
    sortKey,
    cell: (node) => sortKey(node) >= 0 && h('span', { class: 'inline-meter' }, formatPercent(sortKey(node)), bar(sortKey(node))),
  };
}

export default function nodes() {
  const { field, matches } = search('Search nodes');
  return [
    pageHeader({ title: 'Nodes', actions: field }),
    card('', table({
      label: 'Nodes',
      rows: sortedNodes().filter((node) => matches(nodeName(node.ID), nodeAddress(node), ...Object.entries(node.Spec.Labels ?? {}).flat())),
      key: (node) => node.ID,
      whenEmpty: 'No node name, address or label matches.',
      columns: [
        {
          title: 'Node',
          cell: (node) => [
            link(nodeName(node.ID), 'node', node.ID),
            findingsAbout(node.ID).slice(0, 1).map((finding) => h('small', { class: 'error' }, finding.Message)),
          ],
          sortKey: (node) => nodeName(node.ID),
        },
        { title: 'Status', cell: (node) => badge(nodeStatus(node)), sortKey: (node) => urgency(nodeStatus(node)) },
        { title: 'Role', style: 'nowrap', cell: nodeRole, sortKey: nodeRole },
        { title: 'Address', style: 'nowrap', cell: nodeAddress, sortKey: nodeAddress },
        { title: 'Platform', style: 'nowrap', cell: nodePlatform, sortKey: nodePlatform },
        { title: 'Tasks', style: 'number', cell: (node) => currentTasksOfNode(node.ID).length, sortKey: (node) => currentTasksOfNode(node.ID).length },
        hostColumn('CPU', (host) => host.CPU / host.CPUs),
        hostColumn('Memory', (host) => host.MemoryUsedBytes / host.MemoryBytes),
        hostColumn('Disk', (host) => host.DiskUsedBytes / host.DiskBytes),
      ],
    })),
  ];
}
