// The channels through which the cluster reports problems.

import { channelActions, channelForm } from '../actions/notification-actions.js';
import { h } from '../lib/dom.js';
import { capitalize, plural } from '../lib/format.js';
import { poll } from '../lib/query.js';
import { currentUser } from '../state/permissions.js';
import { actionButtons } from '../ui/action-dialog.js';
import { badge, card, empty, pageHeader, relativeTime, whenLoaded } from '../ui/components.js';
import { declaredMark } from '../ui/declared-notice.js';
import { table } from '../ui/table.js';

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
  whenEmpty: 'Nobody is notified of problems. Add a channel for your phone, a chat or a mailbox.',
  columns: [
    { title: 'Channel', cell: ({ Name }) => [Name, declaredMark('notifications', Name)] },
    { title: 'Type', cell: (channel) => channel.Type },
    { title: 'Target', cell: (channel) => channel.Target },
    { title: 'State', cell: channelState },
    { title: 'Last sent', style: 'number', cell: (channel) => relativeTime(channel.LastSent) },
    { title: 'Actions', style: 'buttons', cell: (channel) => actionButtons(channelActions(channel)) },
  ],
});

export default function notificationsPage() {
  const channels = currentUser().data?.Role === 'admin' && poll('skep/notifications').data;
  return [
    pageHeader({ title: 'Notifications', actions: channels && actionButtons([channelForm(channels)], 'primary') }),
    card('', whenLoaded(currentUser(), ({ Role }) =>
      (Role === 'admin' ? whenLoaded(poll('skep/notifications'), channelTable) : empty('Only administrators see the notification channels.')))),
  ];
}
