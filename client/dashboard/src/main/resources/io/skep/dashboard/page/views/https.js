// The names that the proxy serves, with their certificates.

import { proxyStatus } from '../state/proxy.js';
import { card, code, empty, pageHeader, search, whenLoaded } from '../ui/components.js';
import { routeTable } from '../ui/route-table.js';

export default function httpsPage() {
  const { field, matches, active } = search('Search names');
  const whenEmpty = active ? 'No name matches your search.' : ['No names yet. Give a service the label ', code('io.skep.proxy.host'), '.'];
  return [
    pageHeader({ title: 'HTTPS', actions: field }),
    card('', whenLoaded(proxyStatus(), ({ Enabled, Routes }) => (Enabled
      ? routeTable(Routes.filter((route) => matches(route.URL, route.Service)), { showService: true, whenEmpty })
      : empty('The proxy is not running. Start it with ', code('skep proxy up'), '.')))),
  ];
}
