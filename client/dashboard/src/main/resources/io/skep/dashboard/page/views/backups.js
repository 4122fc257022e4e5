// What each app would lose with its machine, the backup settings, and the latest result of each step.

import { backupActions, removeRepository, retentionText, scheduleText } from '../actions/backup-actions.js';
import { noticeLines } from '../actions/forms.js';
import { h } from '../lib/dom.js';
import { capitalize } from '../lib/format.js';
import { ADMIN_ONLY, denialReason } from '../state/permissions.js';
import { backupStatus } from '../state/volumes.js';
import { actionBar, actionButtons } from '../ui/action-dialog.js';
import { badge, card, code, empty, pageHeader, properties, quiet, relativeTime, whenLoaded } from '../ui/components.js';
import { declaredMark } from '../ui/declared-notice.js';
import { messageText } from '../ui/messages.js';
import { savedDataTable } from '../ui/saved-data.js';
import { table } from '../ui/table.js';

/**
 * @param {Api.Item<Api.BackupStatus['Steps']>} step
 * @returns {import('../state/model.js').Status}
 */
function stepStatus({ Running, Error, Overdue, Suspicion, LastSuccess }) {
  const problem = (Error && 'failed') || (Overdue && 'overdue') || (Suspicion && 'suspect');
  if (Running) {
    return { label: 'running', tone: 'busy' };
  }
  if (problem) {
    return { label: problem, tone: Error ? 'critical' : 'warning' };
  }
  return LastSuccess ? { label: 'ok', tone: 'ok' } : { label: 'waiting', tone: 'neutral' };
}

/** @typedef {Api.Item<NonNullable<Api.BackupStatus['Apps']>>} App */

/** @param {App} app */
const loss = ({ LastBackup, Missing }) =>
  (LastBackup ? ['The changes since then', Missing.map((part) => h('small', {}, 'Missing: ', messageText(part)))] : 'Everything');

/** @param {App} app */
const lastDrill = ({ Drill }) => [relativeTime(Drill?.LastPassed) ?? quiet('never'), Drill?.Reason && h('small', {}, capitalize(Drill.Reason))];

/** @param {App[]} apps */
const appTables = (apps) => [
  card('Apps', table({
    label: 'Backups of the apps',
    rows: apps,
    key: (app) => app.App,
    whenEmpty: 'There are no apps.',
    columns: [
      { title: 'App', cell: (app) => app.App },
      { title: 'Last backup', cell: (app) => relativeTime(app.LastBackup) ?? quiet('never') },
      { title: 'A loss now would cost', cell: loss },
      { title: 'Last drill', cell: lastDrill },
    ],
  })),
  card('Data', savedDataTable(apps)),
];

/** @param {NonNullable<Api.BackupStatus['Repositories']>} repositories */
const repositoryTable = (repositories) => repositories.length > 1 && card('Repositories', table({
  label: 'Repositories',
  rows: repositories,
  key: ({ Name }) => Name,
  whenEmpty: '',
  columns: [
    { title: 'Repository', cell: ({ Name, Location, AppendOnly }) => [Name, h('small', {}, code(Location), AppendOnly && ', append-only')] },
    { title: 'Last backup', cell: ({ LastBackup, Problem }) => [relativeTime(LastBackup) ?? quiet('never'), Problem && h('small', {}, capitalize(Problem))] },
    { title: 'Actions', style: 'buttons', cell: ({ Name, Location }) => actionButtons([removeRepository(Name, Location)]) },
  ],
}));

/** @param {Api.BackupStatus} status */
const details = (status) => [
  noticeLines('warning', status.Warnings),
  repositoryTable(status.Repositories ?? []),
  appTables(status.Apps ?? []),
  card('Settings', properties([
    ['Repository', [code(status.Location), declaredMark('backup', 'repository')]],
    ['Schedule', [scheduleText(status.IntervalSeconds), declaredMark('backup', 'every', 'start')]],
    ['Next run', relativeTime(status.NextRun)],
    ['Retention', [capitalize(retentionText(status)), status.AppendOnly && h('small', {}, 'The repository is append-only, so its server has to remove old backups. ', code('skep backup status'), ' says how.'), declaredMark('backup', 'keep-last', 'keep-daily', 'keep-weekly', 'keep-monthly')]],
  ])),
  card('Latest results', table({
    label: 'Backup steps',
    rows: status.Steps,
    key: (step) => step.Name,
    whenEmpty: 'Nothing has been backed up yet.',
    columns: [
      { title: 'Step', cell: (step) => capitalize(step.Name) },
      {
        title: 'Status',
        cell: (step) => [badge(stepStatus(step)), step.Error && h('small', {}, capitalize(step.Error)), step.Suspicion && h('small', {}, `It ${step.Suspicion}`)],
      },
      { title: 'Last success', style: 'number', cell: (step) => relativeTime(step.LastSuccess) ?? quiet('never') },
    ],
  })),
];

export default function backupsPage() {
  const result = backupStatus();
  return [
    pageHeader({ title: 'Backups', actions: result.data && actionBar(backupActions(result.data)) }),
    denialReason(ADMIN_ONLY)
      ? card('', empty('Only administrators see the backup settings.'))
      : whenLoaded(result, (status) => (status.Location ? details(status) : card('', empty('Nothing is backed up yet. Backups go to a disk, an SFTP server or S3.')))),
  ];
}
