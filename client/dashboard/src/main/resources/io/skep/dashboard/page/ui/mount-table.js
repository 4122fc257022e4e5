// Every mount of every service, with what the backups do for it.

import { h } from '../lib/dom.js';
import { urgency } from '../state/model.js';
import { badge, code } from './components.js';
import { hintList } from './findings-list.js';
import { serviceLinks } from './service-table.js';
import { table } from './table.js';

/** @type {Record<string, import('../state/model.js').Tone>} */
const TONES = { 'backed up': 'ok', unprotected: 'warning' };

/** @param {Api.MountStatus} mount */
const protection = ({ Status }) => ({ label: Status, tone: TONES[Status] ?? 'neutral' });

/** @param {Api.MountStatus} mount */
const key = ({ Service, Target, Source }) => `${Service} ${Target} ${Source}`;

/**
 * @param {Api.MountStatus[]} mounts
 * @param {string} whenEmpty
 */
export const mountTable = (mounts, whenEmpty) => table({
  label: 'Mounts',
  rows: mounts,
  key,
  whenEmpty,
  columns: [
    { title: 'Service', cell: (mount) => serviceLinks([mount.Service]), sortKey: (mount) => mount.Service },
    { title: 'Target', cell: (mount) => code(mount.Target), sortKey: (mount) => mount.Target },
    { title: 'Source', cell: (mount) => mount.Source, sortKey: (mount) => mount.Source },
    {
      title: 'Status',
      cell: (mount) => [
        badge(protection(mount)),
        mount.Reason && h('small', {}, mount.Reason),
        mount.Hints.length > 0 && h('details', { key: key(mount) }, h('summary', {}, 'How to fix'), hintList(mount.Hints)),
      ],
      sortKey: (mount) => urgency(protection(mount)),
    },
  ],
});
