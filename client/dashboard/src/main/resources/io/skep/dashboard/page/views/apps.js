// The first view: what needs attention, and the apps.

import { isUnsupported } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { plural } from '../lib/format.js';
import { poll } from '../lib/query.js';
import { navigate, routeTo } from '../lib/route.js';
import { allApps, appSummaries, uncheckedServices } from '../state/apps.js';
import { cluster } from '../state/cluster.js';
import { urgency } from '../state/model.js';
import { currentUser } from '../state/permissions.js';
import { guardedButton, reasonList } from '../ui/action-dialog.js';
import { appAudience, appBackup, appLinks, appStatus, appSurvival, appVersions } from '../ui/app-facts.js';
import { attention, statusLinks } from '../ui/attention.js';
import { badge, card, link, pageHeader, search, whenLoaded } from '../ui/components.js';
import { table } from '../ui/table.js';

/** More would push the apps off a phone's screen. */
const FINDINGS_SHOWN = 2;

function deployButton() {
  const { data, error } = currentUser();
  const known = data || error ? '' : undefined;
  const reason = data?.Role === 'viewer' ? `Access denied: ${data.Name} has read-only access; deploying requires the operator role` : known;
  return { button: guardedButton('Deploy an app', reason, () => navigate('deploy'), 'primary'), reason };
}

/**
 * The app's page has the button that starts the checks.
 * @param {import('../state/apps.js').App} app
 */
const versionsCell = (app) => [app.summary?.Version, app.services.length > 0 && h('small', {}, 'Newer: ', appVersions(app)),
  uncheckedServices(app).length > 0 && h('div', {}, link('Set up checks', 'app', app.key))];

/**
 * @param {import('../state/apps.js').App[]} apps
 * @param {string} whenEmpty
 */
function appTable(apps, whenEmpty) {
  const hasVerdicts = !isUnsupported(appSummaries().error);
  return table({
    label: 'Apps',
    rows: apps,
    key: (app) => app.key,
    whenEmpty,
    columns: [
      { title: 'App', cell: (app) => h('a', { href: routeTo('app', app.project ? app.name : app.key), 'data-app': app.summary?.Name }, app.name), sortKey: (app) => app.name },
      { title: 'Status', cell: (app) => badge(appStatus(app)), sortKey: (app) => urgency(appStatus(app)) },
      { title: 'Link', cell: appLinks },
      hasVerdicts && { title: 'Reachable by', cell: appAudience, sortKey: (app) => app.summary?.Audience ?? '' },
      hasVerdicts && { title: 'If its node fails', cell: appSurvival, sortKey: (app) => app.summary?.SurvivalText ?? '' },
      hasVerdicts && { title: 'Last backup', cell: appBackup, sortKey: (app) => Date.parse(app.summary?.Backup.Time ?? '') || 0 },
      hasVerdicts && { title: 'Version', cell: versionsCell },
    ],
  });
}

function removedLink() {
  const count = poll('skep/removed-stacks').data?.length ?? 0;
  return count > 0 && [' · ', link(plural(count, 'removed app'), 'removed')];
}

export default function appsPage() {
  const { field, matches, active } = search('Search apps');
  const { button, reason } = deployButton();
  const { error } = appSummaries();
  const apps = allApps().filter(({ name, services, summary }) => matches(name, ...summary?.Services ?? services.map(({ Spec }) => Spec.Name), ...summary?.Links ?? []));
  return [
    pageHeader({
      title: 'Apps',
      subtitle: [statusLinks(), ' · ', link('Logs', 'logs'), removedLink()],
      actions: h('div', { class: 'action-bar' }, h('div', { class: 'actions' }, field, button), reasonList([reason])),
    }),
    attention(FINDINGS_SHOWN),
    Boolean(error) && !cluster.error && !isUnsupported(error) && whenLoaded({ error }, () => null),
    cluster.loaded && card('', appTable(apps, active ? 'No app matches your search.' : 'No apps yet. To deploy one, all you need is its Compose file.')),
  ];
}
