// The proxy's routes: links to them, and a table with their certificates.

import { h } from '../lib/dom.js';
import { capitalize, formatNumber } from '../lib/format.js';
import { projectTarget } from '../state/projects.js';
import { actionButtons } from './action-dialog.js';
import { link } from './components.js';
import { icon } from './icons.js';
import { table } from './table.js';
import { recordedUsage } from './usage-charts.js';

/** @param {Api.ProxyRoute} route */
export const routeLink = ({ URL: href, Host, Path }) =>
  (Host.startsWith('*')
    ? h('span', { class: 'port name' }, Host + Path)
    : h('a', { class: 'port name', href, title: href, target: '_blank', rel: 'noreferrer' }, Host + Path, icon('external')));

/**
 * @param {Api.ProxyRoute} route
 * @param {string} metric
 */
const lastDay = ({ Host, Path }, metric) => (recordedUsage({ kind: 'route', range: '24h' }).data?.Series ?? [])
  .filter((series) => series.Name === Host + Path)
  .flatMap((series) => series.Metrics[metric] ?? [])
  .map((value) => value ?? 0)
  .reduce((sum, value) => sum + value, 0);

/** @param {Api.ProxyRoute} route */
function serviceLink(route) {
  const target = projectTarget(route);
  return target ? link(route.Service, 'project', `${target.node}/${target.project}`) : link(route.Service, 'service', route.ServiceID);
}

/** @param {Api.ProxyRoute} route */
const clients = ({ Access, Options }) => [Access === 'lan' ? 'LAN only' : 'public', Options.includes('login') && h('small', {}, 'with a login')];

/**
 * @param {Api.ProxyRoute[]} routes
 * @param {(route: Api.ProxyRoute) => Parameters<typeof actionButtons>[0]} actionsOf
 * @param {{showService?: boolean, whenEmpty?: import('../lib/dom.js').Child}} [options]
 */
export const routeTable = (routes, actionsOf, { showService = false, whenEmpty = '' } = {}) => table({
  label: 'HTTPS names',
  rows: routes,
  key: (route) => route.URL,
  whenEmpty,
  columns: [
    {
      title: 'Name',
      cell: (route) => [
        routeLink(route),
        route.CertificateProblem && h('small', { class: 'error', style: { maxWidth: '28rem' } }, capitalize(route.CertificateProblem)),
      ],
      sortKey: (route) => route.URL,
    },
    showService && {
      title: 'Service',
      cell: (route) => (route.ServiceID ? serviceLink(route) : route.Dashboard ? 'dashboard' : route.Target),
      sortKey: (route) => route.Service,
    },
    { title: 'Clients', style: 'nowrap', cell: clients, sortKey: (route) => route.Access },
    { title: 'Certificate', cell: (route) => route.Certificate },
    {
      title: 'Requests, 24 h',
      style: 'number',
      cell: (route) => link(formatNumber(lastDay(route, 'Requests')), 'https', route.Host + route.Path),
      sortKey: (route) => lastDay(route, 'Requests'),
    },
    { title: '5xx', style: 'number', cell: (route) => formatNumber(lastDay(route, 'ServerErrors')), sortKey: (route) => lastDay(route, 'ServerErrors') },
    { title: 'Actions', style: 'buttons', cell: (route) => actionButtons(actionsOf(route)) },
  ],
});
