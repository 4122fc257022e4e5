// One volume: its move, its copies, its snapshots and its files.

import { volumeActions } from '../actions/volume-actions.js';
import { h } from '../lib/dom.js';
import { capitalize, formatBytes, formatDateTime } from '../lib/format.js';
import { activeMove, backupStatus, copyStatus, formerServices, snapshotsOf, volumeKind, volumeList, volumePath, volumeSizes, volumeStatus } from '../state/volumes.js';
import { actionBar } from '../ui/action-dialog.js';
import { badge, bar, card, code, columns, labelLines, link, notFound, notice, pageHeader, properties, quiet, relativeTime, tabs, whenLoaded } from '../ui/components.js';
import { fileBrowser } from '../ui/file-browser.js';
import { operationsCard } from '../ui/operations-card.js';
import { serviceLinks } from '../ui/service-table.js';
import { table } from '../ui/table.js';

const PARENT = ['All volumes', 'volumes'];

/** @param {Api.Volume} volume */
function moveCard(volume) {
  const move = activeMove(volume);
  if (!move) {
    return volume.Move?.Phase === 'failed' && notice('warning', `The last move, to ${volume.Move.To}, failed: ${volume.Move.Error}`);
  }
  return card({ title: `Moving from ${move.From} to ${move.To}`, aside: quiet('started ', relativeTime(move.StartedAt)) },
    h('div', { class: 'body prose' }, h('p', {}, capitalize(move.Message)), bar(move.Progress.Bytes / move.Progress.TotalBytes, 'busy')));
}

/** @param {Api.Volume} volume */
function copyTable({ Name, Copies }) {
  const sizeOnNode = volumeSizes();
  return table({
    label: 'Copies',
    rows: Copies.map((copy) => ({ ...copy, Size: sizeOnNode(Name, copy.NodeID) })),
    key: (copy) => `${copy.NodeID} ${copy.Status}`,
    whenEmpty: 'No node has a copy of its own.',
    columns: [
      { title: 'Node', cell: (copy) => link(copy.Node, 'node', copy.NodeID) },
      { title: 'Status', cell: (copy) => badge(copyStatus(copy.Status)) },
      { title: 'Expires', cell: (copy) => relativeTime(copy.ExpiresAt) },
      { title: 'Size', style: 'number', cell: (copy) => copy.Size !== undefined && formatBytes(copy.Size) },
    ],
  });
}

/** @param {Api.Snapshot[]} snapshots */
const snapshotTable = (snapshots) => table({
  label: 'Snapshots',
  rows: snapshots,
  key: (snapshot) => snapshot.Snapshot,
  pageSize: 20,
  whenEmpty: 'No snapshots yet.',
  columns: [
    { title: 'Time', cell: (snapshot) => formatDateTime(snapshot.Time) },
    { title: 'ID', cell: (snapshot) => code(snapshot.Snapshot) },
    { title: 'Notes', cell: (snapshot) => snapshot.Notes?.join('; ') ?? '' },
    { title: 'Age', style: 'number', cell: (snapshot) => relativeTime(snapshot.Time) },
  ],
});

/** @param {Api.Volume} volume */
const details = (volume) => [
  operationsCard(volume.Operations),
  moveCard(volume),
  columns([
    card('Copies', copyTable(volume)),
    volume.Kind !== 'local' && backupStatus().data?.Location && card('Snapshots', whenLoaded(snapshotsOf(volume.Name), snapshotTable)),
  ], [
    card('Details', properties([
      ['Kind', volumeKind(volume)],
      ['Replication', volume.Replication?.Message],
      ['Owner', volume.NodeID && link(volume.Node, 'node', volume.NodeID)],
      ['Services', serviceLinks(volume.Services)],
      ['Last used by', formerServices(volume)],
      ['Path', volumePath(volume) && code(volumePath(volume))],
      ['Held for', volume.Hold?.Reason],
      ['Last backup', relativeTime(volume.LastBackup?.Time) ?? quiet('never')],
      ['Labels', labelLines(volume.Labels)],
      ['Created', relativeTime(volume.CreatedAt)],
    ])),
  ]),
];

/** @param {import('../lib/route.js').Route} route */
export default function volumePage(route) {
  const name = route.id;
  const list = volumeList();
  if (!list.data) {
    return [pageHeader({ title: name, parent: PARENT }), whenLoaded(list, () => null)];
  }
  const volume = list.data.Volumes.find((other) => other.Name === name);
  return volume ? [
    pageHeader({ title: volume.Name, parent: PARENT, status: volumeStatus(volume), actions: route.tab !== 'files' && actionBar(volumeActions(volume)) }),
    tabs(route, { '': 'Details', files: 'Files' }),
    route.tab === 'files' ? fileBrowser(route) : details(volume),
  ] : notFound('volume', PARENT);
}
