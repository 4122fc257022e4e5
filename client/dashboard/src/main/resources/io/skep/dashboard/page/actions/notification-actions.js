// Adds, changes, tests and removes notification channels.

import { call, post, put } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { errorMessage } from '../lib/format.js';
import { ADMIN_ONLY } from '../state/permissions.js';
import { entryNotice } from '../ui/declared-notice.js';
import { commaSeparated, invalidNumber, numberField, shownValues, skepCommand } from './forms.js';

/** @typedef {import('../ui/action-dialog.js').Action} Action */
/** @typedef {import('../ui/action-dialog.js').Field} Field */
/** @typedef {import('../ui/action-dialog.js').Values} Values */

/** @type {Record<string, {label: string, url: string}>} */
const TYPES = {
  ntfy: { label: 'ntfy', url: 'https://ntfy.sh/RANDOM-TOPIC' },
  gotify: { label: 'Gotify', url: 'https://HOST' },
  discord: { label: 'Discord', url: 'https://discord.com/api/webhooks/…' },
  slack: { label: 'Slack', url: 'https://hooks.slack.com/services/…' },
  telegram: { label: 'Telegram', url: 'https://api.telegram.org/botTOKEN/sendMessage?chat_id=CHAT' },
  smtp: { label: 'Mail', url: 'smtp://HOST for STARTTLS, or smtps://HOST' },
  webhook: { label: 'Webhook', url: 'https://HOST/PATH' },
  heartbeat: { label: 'Heartbeat', url: 'https://MONITOR/ping/KEY' },
};

/** @param {string} name */
const sendTest = (name) => post(`skep/notifications/${encodeURIComponent(name)}/test`, {});

/**
 * @param {Api.NotificationChannel} [channel]
 * @returns {Field[]}
 */
function channelFields(channel) {
  const isMail = (/** @type {Values} */ { type }) => type === 'smtp';
  const isHttp = (/** @type {Values} */ { type }) => ['ntfy', 'webhook', 'heartbeat'].includes(type);
  const hasLogin = (/** @type {Values} */ values) => isMail(values) || (isHttp(values) && values.more !== '');
  return [
    { name: 'name', label: 'Name', value: channel?.Name ?? '', when: () => !channel },
    { name: 'type', label: 'Type', value: channel?.Type ?? 'ntfy', options: () => Object.entries(TYPES).map(([value, { label }]) => ({ value, label })) },
    { name: 'url', label: 'URL', value: '', attributes: { inputmode: 'url', autocomplete: 'off' } },
    { name: 'token', label: 'Token', value: '', kind: 'password', help: 'If the server needs one.', when: (values) => isHttp(values) || values.type === 'gotify' },
    { name: 'from', label: 'Sender', value: '', when: isMail },
    { name: 'to', label: 'Recipients', value: channel?.To.join(',') ?? '', help: 'Separated by commas.', when: isMail },
    { ...numberField('delay', 'Delay in seconds', channel?.DelaySeconds ?? 120), help: 'Shorter problems are not sent.', when: ({ type }) => type !== 'heartbeat' },
    { name: 'backups', label: 'Only while the backups are current', value: channel?.Backups ? 'on' : '', kind: 'checkbox', when: ({ type }) => type === 'heartbeat' },
    { name: 'more', label: 'More settings', value: '', kind: 'checkbox' },
    { name: 'username', label: 'User name', value: '', when: hasLogin },
    { name: 'password', label: 'Password', value: '', kind: 'password', when: hasLogin },
    { name: 'ca', label: 'CA certificate', value: '', kind: 'textarea', help: 'As PEM, for a server with a private CA.', when: ({ more }) => more !== '' },
  ];
}

/**
 * @param {Api.NotificationChannel[]} others the channels whose names are taken
 * @param {Api.NotificationChannel} [channel] the one to change
 * @returns {Action}
 */
export function channelForm(others, channel) {
  const fields = channelFields(channel);
  return {
    label: channel ? 'Change' : 'Add a channel',
    subject: channel?.Name ?? 'for notifications',
    confirmLabel: 'Save and test',
    permission: ADMIN_ONLY,
    fields,
    validate: (values) => (!values.name && 'Enter a name, such as phone.') ||
      (others.some(({ Name }) => Name === values.name) && `The channel ${values.name} exists. Choose another name.`) ||
      (!values.url && `Enter the URL, such as ${TYPES[values.type]?.url}`) || invalidNumber(fields, values),
    preview: ({ name, type }) => [
      h('p', {}, type === 'heartbeat' ? 'Calls the URL now and every minute.' : "Sends a test message now, and then the whole cluster's problems."),
      channel && h('p', {}, 'This replaces all its settings, so enter its credentials again.'),
      entryNotice('notifications', name),
    ],
    command: (values) => {
      const { type, token, username, password, from, to, ca, delay, backups } = shownValues(fields, values);
      return skepCommand(['notify', 'add', values.name, type, ...commaSeparated(to).flatMap((each) => ['--to', each]), ...backups ? ['--backups'] : []], {
        'url-file': 'FILE', 'token-file': token && 'FILE', username, 'password-file': password && 'FILE', from, 'ca-cert': ca && 'FILE', delay: delay && `${delay}s`,
      });
    },
    run: async (values) => {
      const { type, url, token, username, password, from, to, ca, delay, backups } = shownValues(fields, values);
      await put(`skep/notifications/${encodeURIComponent(values.name)}`, {
        Type: type, URL: url, Token: token, Username: username, Password: password, From: from, To: commaSeparated(to), CACert: ca,
        DelaySeconds: delay ? Number(delay) : undefined, Backups: Boolean(backups),
      });
      await sendTest(values.name).catch((error) => {
        throw new Error(`The channel is saved, but its test failed: ${errorMessage(error)}`);
      });
      return `Sent a test message to ${values.name}.`;
    },
  };
}

/**
 * @param {Api.NotificationChannel} channel
 * @returns {Action[]}
 */
export function channelActions(channel) {
  const { Name, Target } = channel;
  return [{
    label: 'Test',
    subject: Name,
    permission: ADMIN_ONLY,
    preview: () => h('p', {}, `Sends a test message to ${Target}.`),
    command: () => skepCommand(['notify', 'test', Name]),
    run: () => sendTest(Name).then(() => `Sent a test message to ${Name}.`),
  }, channelForm([], channel), {
    label: 'Remove',
    subject: Name,
    permission: ADMIN_ONLY,
    destructive: true,
    preview: () => [h('p', {}, `${Target} gets no more messages. The channel's URL, credentials and waiting messages are deleted.`),
      entryNotice('notifications', Name, { removing: true })],
    command: () => skepCommand(['notify', 'rm', Name]),
    run: () => call('DELETE', `skep/notifications/${encodeURIComponent(Name)}`).then(() => `Removed the channel ${Name}.`),
  }];
}
