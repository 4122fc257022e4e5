// The proxy's routes: links to them, and a table with their certificates.

import { h } from '../lib/dom.js';
import { capitalize } from '../lib/format.js';
import { link } from './components.js';
import { icon } from './icons.js';
import { table } from './table.js';

/** @param {Api.ProxyRoute} route */
export const routeLink = ({ URL: href, Host, Path }) =>
  h('a', { class: 'port name', href, title: href, target: '_blank', rel: 'noreferrer' }, Host + Path, icon('external'));

/**
 * @param {Api.ProxyRoute[]} routes
 * @param {{showService?: boolean, whenEmpty?: import('../lib/dom.js').Child}} [options]
 */
export const routeTable = (routes, { showService = false, whenEmpty = '' } = {}) => table({
  label: 'HTTPS names',
  rows: routes,
  key: (route) => route.URL,
  whenEmpty,
  columns: [
    {
      title: 'Name',
      cell: (route) => [routeLink(route), route.CertificateProblem && h('small', { class: 'error' }, capitalize(route.CertificateProblem))],
      sortKey: (route) => route.URL,
    },
    showService && {
      title: 'Service',
      cell: (route) => (route.Dashboard ? 'dashboard' : link(route.Service, 'service', route.ServiceID)),
      sortKey: (route) => route.Service,
    },
    { title: 'Clients', style: 'nowrap', cell: (route) => (route.Access === 'lan' ? 'LAN only' : 'public'), sortKey: (route) => route.Access },
    { title: 'Certificate', cell: (route) => route.Certificate },
  ],
});
