// An app's updates, backups and incidents, each with the way back to it.

import { h } from '../lib/dom.js';
import { capitalize, formatDateTime } from '../lib/format.js';
import { appTimeline } from '../state/apps.js';
import { ADMIN_ONLY, denialReason } from '../state/permissions.js';
import { actionButtons } from './action-dialog.js';
import { commandAction } from './command-action.js';
import { breakable, card, whenLoaded } from './components.js';
import { warningNotices } from './messages.js';
import { table } from './table.js';

/** @typedef {Api.Item<Api.Get<'apps/history'>['Entries']>} Entry */

/** @type {Partial<Record<Entry['Kind'], string>>} */
const LABELS = { update: 'Roll back', rollback: 'Roll back', backup: 'Restore' };

/**
 * @param {string} app
 * @param {Entry} entry
 */
function actions(app, { Kind, Command }) {
  const label = LABELS[Kind];
  if (!label || !Command) {
    return [];
  }
  const [, group, verb, , ...options] = Command.split(' ');
  const common = { subject: app, permission: ADMIN_ONLY, destructive: true };
  return [
    commandAction({ ...common, label, commands: () => [[group, verb, app, ...options]] }),
    commandAction({
      ...common,
      label: 'Restore a file',
      subject: `of ${app}`,
      fields: [{ name: 'path', label: 'File or directory', value: '', help: 'Its path in the app’s directory, on the host, or in a container.' }],
      validate: ({ path }) => !path && 'Enter a path.',
      commands: ({ path }) => [[group, verb, app, path, ...options]],
    }),
  ];
}

/**
 * Only administrators have it.
 * @param {string} app its name in commands
 */
export function timelineCard(app) {
  const forget = commandAction({ label: 'Forget', subject: app, permission: ADMIN_ONLY, destructive: true, commands: () => [['app', 'forget', app]] });
  return denialReason(ADMIN_ONLY) === '' && card({ title: 'Timeline', aside: actionButtons([forget]) },
    whenLoaded(appTimeline(app), ({ Entries, Warnings }) => [
      warningNotices(Warnings),
      table({
        label: 'Timeline',
        rows: Entries,
        key: ({ Time, Kind, Text }) => `${Time} ${Kind} ${Text}`,
        whenEmpty: 'It has had no update, backup or incident yet.',
        columns: [
          { title: 'Time', style: 'nowrap', cell: ({ Time }) => formatDateTime(Time) },
          { title: 'Event', cell: ({ Kind, Text, Notes = [] }) => [h('b', {}, capitalize(Kind)), ' ', breakable(Text), Notes.map((note) => h('small', {}, breakable(capitalize(note))))] },
          { title: 'Actions', style: 'buttons', cell: (entry) => actionButtons(actions(app, entry)) },
        ],
      }),
    ]));
}
