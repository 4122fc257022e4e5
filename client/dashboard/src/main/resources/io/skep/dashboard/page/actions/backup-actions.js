// Sets up, changes, runs and ends the cluster's backups.

import { post } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { capitalize, formatDuration } from '../lib/format.js';
import { ADMIN_ONLY } from '../state/permissions.js';
import { commandAction } from '../ui/command-action.js';
import { code, notice } from '../ui/components.js';
import { sectionNotice } from '../ui/declared-notice.js';
import { invalidNumber, numberField, shownValues, skepCommand } from './forms.js';
import { backUp } from './volume-actions.js';

/** @typedef {import('../ui/action-dialog.js').Action} Action */
/** @typedef {import('../ui/action-dialog.js').Field} Field */
/** @typedef {import('../ui/action-dialog.js').Values} Values */

const INTERVALS_SECONDS = [0, 1, 6, 12, 24, 7 * 24].map((hours) => hours * 3600);
const RETENTION = /** @type {const} */ ([
  ['KeepLast', 'Latest backups to keep'], ['KeepDaily', 'Daily backups to keep'], ['KeepWeekly', 'Weekly backups to keep'], ['KeepMonthly', 'Monthly backups to keep'],
]);

/** @param {number} [seconds] */
export const scheduleText = (seconds) => (seconds ? `Every ${formatDuration(1000 * seconds)}` : 'Only on request');

/** @param {Partial<Api.BackupStatus>} status */
export const retentionText = ({ KeepLast, KeepDaily, KeepWeekly, KeepMonthly }) =>
  `the last ${KeepLast}, ${KeepDaily} daily, ${KeepWeekly} weekly and ${KeepMonthly} monthly backups`;

/**
 * @param {string} location
 * @returns {Field[]}
 */
function repositoryFields(location) {
  const isS3 = (/** @type {Values} */ { Location }) => Location.startsWith('s3:');
  const isRest = (/** @type {Values} */ { Location }) => Location.startsWith('rest:');
  const isSftp = (/** @type {Values} */ { Location }) => Location.startsWith('sftp:');
  return [
    { name: 'Location', label: 'Repository', value: location, help: 'A directory that all nodes share, sftp:USER@HOST:PATH, s3:https://HOST/BUCKET, or rest:https://HOST/PATH.' },
    { name: 'S3AccessKeyID', label: 'Access key ID', value: '', when: isS3 },
    { name: 'S3SecretAccessKey', label: 'Secret access key', value: '', kind: 'password', when: isS3 },
    { name: 'S3Region', label: 'Region', value: '', help: 'If the provider needs one.', when: isS3 },
    { name: 'RestUsername', label: 'User name on the server', value: '', when: isRest },
    { name: 'RestPassword', label: 'Password on the server', value: '', kind: 'password', when: isRest },
    { name: 'SSHPrivateKey', label: 'SSH private key', value: '', kind: 'textarea', help: "Without a passphrase. Empty uses root's on each node.", when: isSftp },
    { name: 'SSHKnownHosts', label: 'Host keys', value: '', kind: 'textarea', help: "The server's lines from known_hosts. Empty uses root's on each node.", when: isSftp },
    { name: 'Password', label: 'Password', value: '', kind: 'password', help: 'It encrypts the backups.' },
    { name: 'repeated', label: 'Repeat the password', value: '', kind: 'password' },
  ];
}

/**
 * @param {string} current the repository that it replaces; empty for a new one
 * @param {string[]} [taken] the names of the others, if it adds one to them
 * @returns {Action}
 */
function repositoryForm(current, taken) {
  const fields = [...taken ? [{ name: 'Name', label: 'Name', value: '', help: 'Such as offsite.' }] : [], ...repositoryFields(current)];
  return {
    label: (taken && 'Add a repository') || (current ? 'Change repository' : 'Set up backups'),
    subject: current ? 'for backups' : 'for the cluster',
    confirmLabel: 'Save',
    permission: ADMIN_ONLY,
    fields,
    validate: ({ Name, Location, Password, repeated }) => (taken && (!Name || taken.includes(Name)) && 'Enter a new name.') ||
      (!Location && 'Enter a repository.') || (!Password && 'Enter its password.') || (Password !== repeated && 'Enter the same password twice.'),
    preview: ({ Location }) => [
      h('p', {}, 'Backs up all apps, their hosts and the cluster state to ', code(Location), '. A missing repository is created.'),
      current && current !== Location && h('p', {}, 'Earlier backups stay in ', code(current), ', and are no longer offered for a restore.'),
      notice('warning', 'Keep the password outside the cluster: nothing can be restored without it.'),
      sectionNotice('backup'),
    ],
    command: (values) => {
      const { Name, Location, S3AccessKeyID, RestUsername, SSHPrivateKey, SSHKnownHosts } = shownValues(fields, values);
      return skepCommand(['backup', 'configure'], {
        name: Name, repository: Location, 's3-credentials-file': S3AccessKeyID && 'FILE', 'rest-credentials-file': RestUsername && 'FILE',
        'ssh-key': SSHPrivateKey && 'FILE', 'ssh-known-hosts': SSHKnownHosts && 'FILE',
      });
    },
    run: async (values, report) => {
      const { Name, Location, Password, S3AccessKeyID, S3SecretAccessKey, S3Region, RestUsername, RestPassword, SSHPrivateKey, SSHKnownHosts } = shownValues(fields, values);
      const Repository = { Location, Password, S3AccessKeyID, S3SecretAccessKey, S3Region, RestUsername, RestPassword, SSHPrivateKey, SSHKnownHosts };
      const status = await post('skep/backup', { Repository }, Name ? { repository: Name } : {});
      report(status.Created ? 'Created a new, empty repository.' : 'Opened the existing repository.');
      report(`${scheduleText(status.IntervalSeconds)}; keeps ${retentionText(status)}.`);
      status.Warnings.forEach((Message) => report({ Type: 'Warning', Message }));
      return 'Done.';
    },
  };
}

/**
 * @param {Api.BackupStatus} status
 * @returns {Action}
 */
function scheduleForm(status) {
  const { IntervalSeconds = 0, OffsetSeconds = 0 } = status;
  const intervals = [...new Set([...INTERVALS_SECONDS, IntervalSeconds])].map((seconds) => ({ value: String(seconds), label: scheduleText(seconds) }));
  const fields = [
    { name: 'every', label: 'Schedule', value: String(IntervalSeconds), options: () => intervals },
    { name: 'start', label: `Start time in ${status.TimeZone ?? 'UTC'}`, value: new Date(1000 * OffsetSeconds).toISOString().slice(11, 16) },
    ...RETENTION.map(([name, label]) => numberField(name, label, status[name] ?? 0)),
  ];
  const retention = (/** @type {Values} */ values) => Object.fromEntries(RETENTION.map(([name]) => [name, Number(values[name])]));
  return {
    label: 'Change schedule',
    subject: 'and retention',
    confirmLabel: 'Save',
    permission: ADMIN_ONLY,
    fields,
    validate: (values) => (!/^([01]?\d|2[0-3]):[0-5]\d$/.test(values.start) && 'Enter a time of day, such as 03:00.') || invalidNumber(fields, values),
    preview: (values) => [
      h('p', {}, `Keeps ${retentionText(retention(values))}.`),
      RETENTION.some(([name]) => Number(values[name]) < (status[name] ?? 0)) &&
        notice('warning', 'The next run deletes the other backups of all volumes and of the cluster state in ', code(status.Location), '.'),
      sectionNotice('backup'),
    ],
    command: ({ every, start, KeepLast, KeepDaily, KeepWeekly, KeepMonthly }) => skepCommand(['backup', 'configure'],
      { every: `${every}s`, start, 'keep-last': KeepLast, 'keep-daily': KeepDaily, 'keep-weekly': KeepWeekly, 'keep-monthly': KeepMonthly }),
    run: async (values) => {
      const [hours, minutes] = values.start.split(':').map(Number);
      await post('skep/backup', { IntervalSeconds: Number(values.every), OffsetSeconds: 3600 * hours + 60 * minutes, ...retention(values) });
      return 'Saved the schedule.';
    },
  };
}

/**
 * @param {string} name
 * @param {string} location
 * @returns {Action}
 */
export const removeRepository = (name, location) => ({
  label: 'Remove',
  subject: `repository ${name}`,
  permission: ADMIN_ONLY,
  destructive: true,
  preview: () => h('p', {}, 'Makes no more backups to ', code(location), ', and forgets its settings and its password. The backups there stay.'),
  command: () => skepCommand(['backup', 'configure', '--disable'], { name }),
  run: () => post('skep/backup', { Disable: true }, { repository: name }).then(() => `Removed repository ${name}.`),
});

/**
 * @param {string} location
 * @returns {Action}
 */
const turnOff = (location) => ({
  label: 'Turn off',
  subject: 'backups',
  permission: ADMIN_ONLY,
  destructive: true,
  preview: () => [h('p', {}, 'Makes no more backups, and forgets the settings and the password. The backups in ', code(location), ' stay.'), sectionNotice('backup')],
  command: () => 'skep backup configure --disable',
  run: () => post('skep/backup', { Disable: true }).then(() => 'Backups are off.'),
});

/**
 * @param {'include' | 'exclude'} verb
 * @param {{ Source: string, Node: string }} data
 */
export const decideOn = (verb, { Source, Node }) =>
  commandAction({ label: capitalize(verb), subject: Source, permission: ADMIN_ONLY, commands: () => [['backup', verb, Source, '--node', Node]] });

const excludePath = () => commandAction({
  label: 'Exclude a path',
  subject: 'from the backups',
  permission: ADMIN_ONLY,
  fields: [{ name: 'path', label: 'Host path, or VOLUME/PATH', value: '' }],
  validate: ({ path }) => !path && 'Enter a path, such as /srv/photos/thumbnails.',
  commands: ({ path }) => [['backup', 'exclude', path]],
});

/** @param {Api.BackupStatus} status */
export const backupActions = (status) => (status.Location
  ? [
    backUp('everything', []), excludePath(), scheduleForm(status), repositoryForm(status.Location),
    repositoryForm('', (status.Repositories ?? []).map(({ Name }) => Name)), turnOff((status.Repositories ?? []).map(({ Location }) => Location).join(' and ') || status.Location),
  ]
  : [repositoryForm('')]);
