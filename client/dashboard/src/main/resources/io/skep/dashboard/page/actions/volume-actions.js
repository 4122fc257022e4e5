// The actions on volumes: move, back up and restore.

import { call, post } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { capitalize, formatBytes, formatDateTime, shellQuote } from '../lib/format.js';
import { nodeName, nodeStatus, sortedNodes } from '../state/model.js';
import { ADMIN_ONLY } from '../state/permissions.js';
import { activeMove, backupStatus, restoreWarnings, snapshotsOf, volumeList, volumeSizes } from '../state/volumes.js';
import { notice, whenLoaded } from '../ui/components.js';

/** @typedef {import('../ui/action-dialog.js').Action} Action */

const NOT_PINNED = 'Only pinned volumes can be moved, and only pinned and shared ones backed up. See: skep volume policy pinned';

/** @param {Api.Volume} volume */
const pathOf = (volume) => /** @type {const} */ (`skep/volumes/${encodeURIComponent(volume.Name)}`);

const activeNodes = () => sortedNodes().filter((node) => nodeStatus(node).tone === 'ok').map(({ ID }) => ({ value: ID, label: nodeName(ID) }));

const noRepository = () => {
  const { data } = backupStatus();
  return data !== undefined && !data.Location && 'No backup repository is configured. See: skep backup configure';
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
  const targets = () => activeNodes().filter((node) => node.value !== volume.NodeID);
  return {
    label: 'Move',
    subject: volume.Name,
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
        others.length > 0 && notice('busy', `Volumes that the same tasks mount move too. These services also use ${others.join(', ')}.`),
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
  subject: `of ${volume.Name}`,
  permission: ADMIN_ONLY,
  preview: () => h('p', {}, `The tasks continue on ${volume.Node}, and ${volume.Move?.To} deletes what it has received.`),
  command: () => `skep volume move ${shellQuote(volume.Name)} --cancel`,
  run: async () => {
    await call('DELETE', `${pathOf(volume)}/move`);
    return `Cancelled the move of ${volume.Name}.`;
  },
});

/**
 * @param {Api.Volume} volume
 * @returns {Action}
 */
const backUp = (volume) => ({
  label: 'Back up',
  subject: volume.Name,
  permission: ADMIN_ONLY,
  unavailable: volume.Kind === 'local' ? NOT_PINNED : noRepository(),
  preview: () => [
    h('p', {}, `Adds a snapshot to ${backupStatus().data?.Location ?? 'the repository'}.`),
    volume.Services.length > 0 &&
      h('p', {}, `For the last pass, the tasks of ${volume.Services.join(', ')} are paused, unless the label io.skep.backup says otherwise.`),
  ],
  command: () => `skep backup run ${shellQuote(volume.Name)}`,
  run: async () => {
    // A step's failure is part of a successful response.
    const { Steps: [step], Warnings } = await post('skep/backup/run', { Volumes: [volume.Name] });
    if (step.Error) {
      throw new Error(step.Error);
    }
    return [`Backed up ${volume.Name}.`, ...Warnings.map((warning) => `${capitalize(warning)}.`)].join(' ');
  },
});

/**
 * @param {Api.Volume} volume
 * @returns {Action}
 */
function restore(volume) {
  const snapshots = () => snapshotsOf(volume.Name);
  const targets = activeNodes();
  return {
    label: 'Restore',
    subject: volume.Name,
    permission: ADMIN_ONLY,
    destructive: true,
    unavailable: volume.Kind === 'local' ? NOT_PINNED : noRepository(),
    fields: [
      {
        name: 'at',
        label: 'Snapshot',
        value: '',
        options: () => [
          { value: '', label: 'Latest' },
          ...(snapshots().data ?? []).map(({ Snapshot, Time }) => ({ value: Time, label: `${formatDateTime(Time)} (${Snapshot})` })),
        ],
      },
      { name: 'node', label: 'On node', value: (targets.find((node) => node.value === volume.NodeID) ?? targets[0])?.value ?? '', options: activeNodes },
    ],
    isReady: () => Boolean(snapshots().data?.length),
    preview: ({ at, node }) => whenLoaded(snapshots(), ([latest]) => (latest ? [
      h('p', {}, `Restores the snapshot of ${formatDateTime(at || latest.Time)} on ${nodeName(node)}.`),
      volume.Services.length > 0 && notice('warning', `The tasks of ${volume.Services.join(', ')} restart on that data, without the changes since.`),
      (snapshots().data?.find(({ Time }) => Time === at) ?? latest).Notes?.map((note) => notice('warning', capitalize(note))),
      restoreWarnings(volume.Name, node).map((warning) => notice('warning', capitalize(warning))),
      h('p', {}, 'The current data is kept as a copy until you remove it.'),
    ] : notice('warning', 'The repository has no snapshot of this volume.'))),
    command: ({ at, node }) => `skep volume restore ${shellQuote(volume.Name)}${at && ` --at ${at}`} --to ${shellQuote(nodeName(node))}`,
    run: async ({ at, node }) => {
      const restored = await post(`${pathOf(volume)}/restore`, { Node: node, At: at || undefined });
      return [`Restored ${volume.Name} from snapshot ${restored.Snapshot}.`, ...restored.Warnings.map((warning) => `${capitalize(warning)}.`)].join(' ');
    },
  };
}

/** @param {Api.Volume} volume */
export const volumeActions = (volume) => [
  volume.Kind !== 'shared' && (activeMove(volume) ? cancelMove(volume) : move(volume)),
  backUp(volume),
  restore(volume),
];
