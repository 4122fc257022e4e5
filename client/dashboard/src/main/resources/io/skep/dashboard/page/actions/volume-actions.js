// The actions on volumes: move, back up and restore.

import { call, post } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { formatBytes, formatDateTime, shellQuote } from '../lib/format.js';
import { dataList } from '../state/data-names.js';
import { nodeName } from '../state/model.js';
import { activeNodes } from '../state/node-choices.js';
import { ADMIN_ONLY } from '../state/permissions.js';
import { activeMove, backupStatus, snapshotsOf, volumeList, volumeSizes } from '../state/volumes.js';
import { notice } from '../ui/components.js';
import { commandAction, option } from '../ui/command-action.js';

/** @typedef {import('../ui/action-dialog.js').Action} Action */

const NOT_PINNED = 'This volume is not pinned. If it belongs to a project, use the project’s page; otherwise see: skep volume policy pinned';

/** @param {Api.Volume} volume */
const pathOf = (volume) => /** @type {const} */ (`skep/volumes/${encodeURIComponent(volume.Name)}`);

export const noRepository = () => {
  const { data } = backupStatus();
  return data !== undefined && !data.Location && 'No backup repository is configured. Set one up under Storage, Backups.';
};

/**
 * Returns the owner's other pinned volumes that share a service with this one.
 * @param {Api.Volume} volume
 */
const companions = (volume) => (volumeList().data?.Volumes ?? []).filter((other) =>
  other.Name !== volume.Name && other.Kind === 'pinned' && other.NodeID === volume.NodeID && other.Services.some((name) => volume.Services.includes(name)));

/**
 * @param {Api.Volume} volume
 * @returns {Action}
 */
function move(volume) {
  const targets = () => activeNodes().filter(({ node }) => node.ID !== volume.NodeID).map(({ node, label }) => ({ value: node.ID, label }));
  return {
    label: 'Move',
    subject: dataList([volume.Name]),
    permission: ADMIN_ONLY,
    unavailable: volume.Kind === 'local' ? NOT_PINNED : targets().length === 0 && 'No other node is ready and active.',
    fields: [{ name: 'node', label: 'To node', value: targets()[0]?.value ?? '', options: targets }],
    preview: ({ node }) => {
      const size = volumeSizes()(volume.Name, volume.NodeID);
      const others = companions(volume).map((other) => other.Name);
      return [
        h('p', {}, `Copies ${size === undefined ? 'the data' : formatBytes(size)} from ${volume.Node} to ${nodeName(node)}.`),
        volume.Services.length > 0 &&
          h('p', {}, `The tasks of ${volume.Services.join(', ')} that use it keep running until the last pass, and then restart on ${nodeName(node)}.`),
        others.length > 0 && notice('busy', `Volumes that the same tasks mount move too. These services also use ${dataList(others)}.`),
        h('p', {}, `${volume.Node} keeps its copy for 7 days.`),
      ];
    },
    command: ({ node }) => `skep volume move ${shellQuote(volume.Name)} --to ${shellQuote(nodeName(node))}`,
    run: async ({ node }) => {
      await post(`${pathOf(volume)}/move`, { Node: node });
      return `Moving ${volume.Name} to ${nodeName(node)}.`;
    },
  };
}

/**
 * @param {Api.Volume} volume
 * @returns {Action}
 */
const cancelMove = (volume) => ({
  label: 'Cancel move',
  subject: `of ${dataList([volume.Name])}`,
  permission: ADMIN_ONLY,
  preview: () => h('p', {}, `The tasks continue on ${volume.Node}, and ${volume.Move?.To} deletes what it has received.`),
  command: () => `skep volume move ${shellQuote(volume.Name)} --cancel`,
  run: async () => {
    await call('DELETE', `${pathOf(volume)}/move`);
    return `Cancelled the move of ${volume.Name}.`;
  },
});

/**
 * @param {string} subject
 * @param {string[]} volumes none for all, with the registry and the cluster state
 */
export const backUp = (subject, volumes) =>
  commandAction({ label: 'Back up', subject, permission: ADMIN_ONLY, unavailable: noRepository(), commands: () => [['backup', 'run', ...volumes]] });

/**
 * @param {string} name
 * @param {() => {data?: {Time: string}[]}} snapshots to choose from
 * @returns {import('../ui/action-dialog.js').Field}
 */
export const backupField = (name, snapshots) => ({
  name,
  label: 'Backup',
  value: '',
  options: () => [{ value: '', label: 'Latest' }, ...(snapshots().data ?? []).map(({ Time }) => ({ value: Time, label: formatDateTime(Time) }))],
});

/** @type {import('../ui/action-dialog.js').Field} */
export const restoreNodeField = { name: 'node', label: 'On node', value: '', options: () => [{ value: '', label: 'Its present node' }, ...activeNodes()] };

/** @param {Api.Volume} volume */
const restore = ({ Name }) => commandAction({
  label: 'Restore',
  subject: dataList([Name]),
  permission: ADMIN_ONLY,
  destructive: true,
  unavailable: noRepository(),
  fields: [backupField('at', () => snapshotsOf(Name)), restoreNodeField],
  commands: ({ at, node }) => [['volume', 'restore', Name, ...option('--at', at), ...option('--to', node)]],
});

/** @param {Api.Volume} volume */
export const volumeActions = (volume) => [
  volume.Kind !== 'shared' && (activeMove(volume) ? cancelMove(volume) : move(volume)),
  ...[backUp(dataList([volume.Name]), [volume.Name]), restore(volume)]
    .map((action) => (volume.Kind === 'local' && !volume.LastBackup ? { ...action, unavailable: NOT_PINNED } : action)),
];
