// The volumes of all nodes, with their owners, sizes and backups, and the mounts of all services.

import { volumeActions } from '../actions/volume-actions.js';
import { h } from '../lib/dom.js';
import { capitalize, formatBytes } from '../lib/format.js';
import { urgency } from '../state/model.js';
import { ADMIN_ONLY, denialReason } from '../state/permissions.js';
import { activeMove, backupStatus, formerServices, standbyCopy, volumeKind, volumeList, volumePath, volumeSizes, volumeStatus } from '../state/volumes.js';
import { actionButtons, reasonList } from '../ui/action-dialog.js';
import { badge, card, code, joined, link, notice, pageHeader, quiet, relativeTime, search, whenLoaded } from '../ui/components.js';
import { mountTable } from '../ui/mount-table.js';
import { serviceLinks } from '../ui/service-table.js';
import { table } from '../ui/table.js';

const WARNINGS_MAX = 3;

/** @param {Api.BackupStatus} status */
const backupSummary = ({ Location, NextRun }) => (Location
  ? ['Backed up to ', code(Location), NextRun ? ['; next run ', relativeTime(NextRun)] : '; no schedule']
  : ['No backup repository is configured. ', link('Set up backups', 'backups')]);

/** @param {Api.Volume} volume */
const nodesOf = ({ Kind, Node, NodeID, Copies }) => (Kind === 'local' ? Copies : NodeID ? [{ Node: Node ?? '', NodeID }] : []);

/** @param {Api.Volume} volume */
function standbyLine(volume) {
  const copy = standbyCopy(volume);
  return copy && h('small', {}, `standby ${copy.Node}: ${copy.Status}`);
}

/**
 * @param {Api.Volume[]} volumes
 * @param {string} whenEmpty
 */
function volumeTable(volumes, whenEmpty) {
  const sizeOnNode = volumeSizes();
  /** @param {Api.Volume} volume */
  const size = (volume) => {
    const sizes = nodesOf(volume).flatMap((node) => sizeOnNode(volume.Name, node.NodeID) ?? []);
    return sizes.length > 0 ? sizes.reduce((sum, value) => sum + value) : -1;
  };
  return table({
    label: 'Volumes',
    rows: volumes,
    key: (volume) => volume.Name,
    whenEmpty,
    columns: [
      {
        title: 'Volume',
        cell: (volume) => [link(volume.Name, 'volume', volume.Name), activeMove(volume) && h('small', {}, volume.Move?.Message)],
        sortKey: (volume) => volume.Name,
      },
      { title: 'Kind', style: 'nowrap', cell: volumeKind, sortKey: volumeKind },
      { title: 'Status', cell: (volume) => badge(volumeStatus(volume)), sortKey: (volume) => urgency(volumeStatus(volume)) },
      {
        title: 'Node',
        cell: (volume) => [joined(nodesOf(volume).map(({ Node, NodeID }) => link(Node, 'node', NodeID))), standbyLine(volume)],
        sortKey: (volume) => nodesOf(volume)[0]?.Node ?? '',
      },
      {
        title: 'Services',
        cell: (volume) => [
          formerServices(volume) ? quiet(`formerly ${formerServices(volume)}`) : serviceLinks(volume.Services),
          volumePath(volume) !== '' && h('small', {}, volumePath(volume)),
        ],
      },
      { title: 'Size', style: 'number', cell: (volume) => size(volume) >= 0 && formatBytes(size(volume)), sortKey: size },
      {
        title: 'Last backup',
        style: 'number',
        cell: (volume) => relativeTime(volume.LastBackup?.Time) ?? quiet('never'),
        sortKey: (volume) => Date.parse(volume.LastBackup?.Time ?? '') || 0,
      },
      { title: 'Actions', style: 'buttons', cell: (volume) => actionButtons(volumeActions(volume)) },
    ],
  });
}

export default function volumes() {
  const { field, matches, active } = search('Search volumes');
  const list = volumeList();
  const backups = backupStatus().data;
  const warnings = [...(list.data?.Warnings ?? []), ...(backups?.Warnings ?? [])];
  return [
    pageHeader({
      title: 'Volumes',
      subtitle: backups && backupSummary(backups),
      actions: h('div', { class: 'action-bar' }, field, reasonList([denialReason(ADMIN_ONLY)])),
    }),
    warnings.length > 0 && notice('warning',
      warnings.slice(0, WARNINGS_MAX).map((warning) => h('p', {}, capitalize(warning))),
      warnings.length > WARNINGS_MAX && h('p', {}, `And ${warnings.length - WARNINGS_MAX} more.`)),
    card('', whenLoaded(list, ({ Volumes }) => volumeTable(
      Volumes.filter((volume) => matches(volume.Name, volume.Node, volumePath(volume), ...volume.Services)),
      active ? 'No volume matches your search.' : 'No node has a named volume.'))),
    backups?.Mounts && card('Mounts', mountTable(
      backups.Mounts.filter((mount) => matches(mount.Service, mount.Target, mount.Source)),
      active ? 'No mount matches your search.' : 'No service has a mount.')),
  ];
}
