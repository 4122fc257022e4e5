// The card with an app's names.

import { addName } from '../actions/name-actions.js';
import { routeActions } from '../actions/proxy-actions.js';
import { proxyStatus, routesOf } from '../state/proxy.js';
import { actionButtons } from '../ui/action-dialog.js';
import { card, code, empty, whenLoaded } from '../ui/components.js';
import { routeTable } from '../ui/route-table.js';

/** @param {{name: string, services: Api.Service[]}} app */
export const namesCard = (app) => card({ title: 'Names', aside: actionButtons([addName(app)]) }, whenLoaded(proxyStatus(), ({ Enabled }) => (Enabled
  ? routeTable(app.services.flatMap(routesOf), routeActions,
    { showService: app.services.length > 1, whenEmpty: 'No names yet. A name gives the app an HTTPS address, with an optional login.' })
  : empty('Names need the proxy. Start it with ', code('skep proxy up'), '.'))));
