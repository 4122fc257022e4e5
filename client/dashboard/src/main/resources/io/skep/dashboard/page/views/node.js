// One node: its host, its conditions and its tasks.

import { nodeActions } from '../actions/node-actions.js';
import { h } from '../lib/dom.js';
import { compareText, formatBytes, plural } from '../lib/format.js';
import { cluster } from '../state/cluster.js';
import { findingsAbout } from '../state/findings.js';
import { currentTasksOfNode, nodeAddress, nodeName, nodePlatform, nodeRole, nodeStatus, taskName } from '../state/model.js';
import { hostUsage } from '../state/usage.js';
import { actionBar } from '../ui/action-dialog.js';
import { card, code, columns, labelLines, notFound, pageHeader, properties, relativeTime } from '../ui/components.js';
import { diagnosis } from '../ui/diagnosis.js';
import { hostMeters } from '../ui/node-cards.js';
import { taskTable } from '../ui/task-table.js';
import { usageCard } from '../ui/usage-charts.js';

const PARENT = ['All nodes', 'nodes'];

/** @param {import('../lib/route.js').Route} route */
export default function nodePage({ id }) {
  const node = cluster.nodes.get(id);
  if (!node) {
    return notFound('node', PARENT);
  }
  const status = nodeStatus(node);
  const { NanoCPUs = 0, MemoryBytes = 0 } = node.Description?.Resources ?? {};
  const temperature = hostUsage(id)?.Temperature;
  const tasks = currentTasksOfNode(id).sort((a, b) => compareText(taskName(a), taskName(b)));
  return [
    pageHeader({ title: nodeName(id), parent: PARENT, status, actions: actionBar(nodeActions(node)) }),
    (status.tone !== 'ok' || findingsAbout(id).length > 0) && diagnosis('node', id),
    columns([
      usageCard(id, { kind: 'node', name: id }, { cpu: NanoCPUs / 1e9, memory: MemoryBytes, disk: hostUsage(id)?.DiskBytes }),
      card('Tasks', taskTable(tasks, { showNode: false })),
    ], [
      card('Host', h('div', { class: 'body' }, hostMeters(node))),
      card('Details', properties([
        ['State', [node.Status.State, node.Status.Message].filter(Boolean).join(', ')],
        ['Availability', node.Spec.Availability],
        ['Role', [nodeRole(node), !node.ManagerStatus?.Leader && node.ManagerStatus?.Reachability].filter(Boolean).join(', ')],
        ['Address', nodeAddress(node)],
        ['Platform', nodePlatform(node)],
        ['Resources', `${plural(NanoCPUs / 1e9, 'core')}, ${formatBytes(MemoryBytes)}`],
        ['Temperature', temperature !== undefined && `${Math.round(temperature)} °C`],
        ['Engine', node.Description?.Engine?.EngineVersion],
        ['Labels', labelLines(node.Spec.Labels)],
        ['Joined', relativeTime(node.CreatedAt)],
        ['ID', code(id)],
      ])),
    ]),
  ];
}
