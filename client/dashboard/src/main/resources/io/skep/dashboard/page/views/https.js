// The names that the proxy serves, with their certificates and requests: all of them, or one route.

import { addName } from '../actions/name-actions.js';
import { downloadRoot, routeActions } from '../actions/proxy-actions.js';
import { h } from '../lib/dom.js';
import { formatNumber } from '../lib/format.js';
import { proxyStatus } from '../state/proxy.js';
import { actionButtons, guardedButton } from '../ui/action-dialog.js';
import { card, code, empty, pageHeader, search, whenLoaded } from '../ui/components.js';
import { declaredKeys } from '../ui/declared-notice.js';
import { exposureCard } from '../ui/exposure-card.js';
import { routeTable } from '../ui/route-table.js';
import { historyCard } from '../ui/usage-charts.js';

const CHARTS = [['Requests', 'Requests'], ['ClientErrors', 'Client errors (4xx)'], ['ServerErrors', 'Server errors (5xx)']]
  .map(([metric, label]) => ({ metric, label, format: formatNumber, total: true }));

/** @param {string} name the route's host and path */
const routePage = (name) => [
  pageHeader({ title: name, parent: ['All names', 'https'] }),
  card('', whenLoaded(proxyStatus(), ({ Routes }) =>
    routeTable(Routes.filter(({ Host, Path }) => Host + Path === name), routeActions, { showService: true, whenEmpty: 'This route no longer exists.' }))),
  historyCard('Traffic', { kind: 'route', name }, CHARTS),
];

/** @param {import('../lib/route.js').Route} location */
export default function httpsPage({ id }) {
  if (id) {
    return routePage(id);
  }
  const proxy = proxyStatus().data;
  const declared = declaredKeys('proxy');
  const { field, matches, active } = search('Search names');
  const whenEmpty = active ? 'No name matches your search.' : ['No names yet. Add one, or give a service the label ', code('io.skep.proxy.host'), '.'];
  const actions = h('div', { class: 'actions' },
    field, proxy?.Enabled && proxy.LANDomain && guardedButton('Download root', '', downloadRoot), actionButtons([addName()], 'primary'));
  return [
    pageHeader({ title: 'HTTPS', subtitle: declared && `cluster.yaml sets the proxy${declared.includes('routes') ? ' and the names of devices' : ''}`, actions }),
    card('', whenLoaded(proxyStatus(), ({ Enabled, Routes }) => (Enabled
      ? routeTable(Routes.filter((route) => matches(route.URL, route.Service, route.Target)), routeActions, { showService: true, whenEmpty })
      : empty('The proxy is not running. Start it with ', code('skep proxy up'), '.')))),
    exposureCard((entry) => matches(entry.Name, entry.Address), { showOwner: true }),
    proxy?.Enabled && historyCard('Traffic of all routes', { kind: 'route' }, CHARTS),
  ];
}
