// The channels through which the cluster reports problems.

import { post } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { capitalize, plural, shellQuote } from '../lib/format.js';
import { poll } from '../lib/query.js';
import { ADMIN_ONLY, currentUser } from '../state/permissions.js';
import { actionButtons } from '../ui/action-dialog.js';
import { badge, card, code, empty, pageHeader, relativeTime, whenLoaded } from '../ui/components.js';
import { table } from '../ui/table.js';

/**
 * @param {Api.NotificationChannel} channel
 * @returns {import('../ui/action-dialog.js').Action}
 */
const testChannel = ({ Name, Target }) => ({
  label: 'Test',
  subject: Name,
  permission: ADMIN_ONLY,
  preview: () => h('p', {}, `Sends a test message to ${Target}.`),
  command: () => `skep notify test ${shellQuote(Name)}`,
  run: async () => {
    await post(`skep/notifications/${encodeURIComponent(Name)}/test`, {});
    return `Sent a test message to ${Name}.`;
  },
});

/** @param {Api.NotificationChannel} channel */
const channelState = ({ Error, Pending }) => [
  badge(Error ? { label: 'failing', tone: 'critical' } : { label: 'active', tone: 'ok' }),
  Error && h('small', { class: 'error' }, capitalize(Error)),
  Pending > 0 && h('small', {}, `${plural(Pending, 'message')} waiting`),
];

/** @param {Api.NotificationChannel[]} channels */
const channelTable = (channels) => table({
  label: 'Notification channels',
  rows: channels,
  key: (channel) => channel.Name,
  whenEmpty: ['Nobody is notified of problems. Add a channel with ', code('skep notify add'), '.'],
  columns: [
    { title: 'Channel', cell: (channel) => channel.Name },
    { title: 'Type', cell: (channel) => channel.Type },
    { title: 'Target', cell: (channel) => channel.Target },
    { title: 'State', cell: channelState },
    { title: 'Last sent', style: 'number', cell: (channel) => relativeTime(channel.LastSent) },
    { title: 'Actions', style: 'buttons', cell: (channel) => actionButtons([testChannel(channel)]) },
  ],
});

export default function notificationsPage() {
  return [
    pageHeader({ title: 'Notifications' }),
    card('', whenLoaded(currentUser(), ({ Role }) =>
      (Role === 'admin' ? whenLoaded(poll('skep/notifications'), channelTable) : empty('Only administrators see the notification channels.')))),
  ];
}
