// One app: its header and its tabs.

import { appActions } from '../actions/app-actions.js';
import { plural } from '../lib/format.js';
import { navigate } from '../lib/route.js';
import { appHistory, appNamed, appSummaries } from '../state/apps.js';
import { totalReplicas } from '../state/model.js';
import { isUp, projectId } from '../state/projects.js';
import { followedStacks } from '../state/updates.js';
import { actionBar } from '../ui/action-dialog.js';
import { appStatus } from '../ui/app-facts.js';
import { card, notFound, pageHeader, tabs, whenLoaded } from '../ui/components.js';
import { logViewer } from '../ui/log-viewer.js';
import { serviceTable } from '../ui/service-table.js';
import { historyCard, usageCard, usageCharts } from '../ui/usage-charts.js';
import { dataTab } from './app-data.js';
import { historyTab } from './app-history.js';
import { namesTab } from './app-names.js';
import { overviewTab } from './app-overview.js';
import { shellTab } from './app-shell.js';

/** @typedef {import('../state/apps.js').App} App */
/** @typedef {import('../lib/route.js').Route} Route */
/** @typedef {{name: string, label: string, show: (app: App, route: Route) => import('../lib/dom.js').Child}} Tab */

const PARENT = ['All apps'];

/** @param {App} app */
function logsTab({ name, isStack, services: [first], project }) {
  if (project) {
    return logViewer('name', project.Standalone ? `container:${project.Containers[0].Service}` : `project:${project.Name}`, project.NodeID);
  }
  return isStack || !first ? logViewer('name', name) : logViewer('service', first.ID);
}

/** @param {App} app */
function usageTab({ name, services, summary, project }) {
  if (project) {
    return historyCard('Usage', { kind: 'project', name: projectId(project) }, usageCharts({}));
  }
  const stack = { kind: 'service', stack: name };
  return [
    services.length === 1
      ? usageCard(services[0].ID, { kind: 'service', name: services[0].Spec.Name })
      // Without a summary, the user sees only some of the services.
      : summary && historyCard('Usage', stack, usageCharts({})),
    card('Now', serviceTable(services, {})),
  ];
}

/** @type {Tab[]} */
const TABS = [
  { name: '', label: 'Overview', show: overviewTab },
  { name: 'logs', label: 'Logs', show: logsTab },
  { name: 'shell', label: 'Shell', show: shellTab },
  { name: 'usage', label: 'Usage', show: usageTab },
  { name: 'data', label: 'Data', show: dataTab },
  { name: 'names', label: 'Names', show: namesTab },
  { name: 'history', label: 'History', show: historyTab },
];

/** @type {Tab[]} */
const TABS_WITHOUT_SERVICES = [
  { name: 'history', label: 'History', show: historyTab },
  { name: 'logs', label: 'Logs', show: logsTab },
];

/**
 * @param {App} app
 * @param {Route} route
 * @param {Tab[]} available the first one is the default
 */
function tabbed(app, route, available) {
  const current = available.find(({ name }) => name === route.tab) ?? available[0];
  return [
    tabs({ ...route, view: 'app', tab: current.name }, Object.fromEntries(available.map(({ name, label }) => [name, label]))),
    current.show(app, route),
  ];
}

/**
 * A notification may lead here after the app's first deployment has failed.
 * @param {App} app
 * @param {Route} route
 */
function pageWithoutServices(app, route) {
  const followed = followedStacks();
  const history = appSummaries().data || appSummaries().error ? appHistory(app) : {};
  if (history.data || followed.data?.some(({ Name }) => Name === app.key)) {
    return [pageHeader({ title: app.name, parent: PARENT, status: appStatus(app), subtitle: 'No services' }), tabbed(app, route, TABS_WITHOUT_SERVICES)];
  }
  return history.error && (followed.data || followed.error)
    ? notFound('app', PARENT)
    : [pageHeader({ title: app.name, parent: PARENT }), whenLoaded({}, () => null)];
}

/** @param {App} app */
function subtitle({ services, project }) {
  if (project) {
    const { Node, Containers } = project;
    const known = Containers.some(({ State }) => State !== 'unknown');
    return [`On ${Node}`, known && ` · ${Containers.filter(isUp).length} of ${plural(Containers.length, 'container')} running`];
  }
  const { running, desired } = totalReplicas(services);
  return `${plural(services.length, 'service')} · ${running} of ${plural(desired, 'task')} running`;
}

/** @param {Route} route */
export default function appPage(route) {
  const app = appNamed(route.id);
  const { name, isStack, services, project } = app;
  if (services.length === 0 && !project) {
    return pageWithoutServices(app, route);
  }
  const edit = { label: 'Edit', permission: `stack deploy ${name}`, open: () => navigate('deploy', name) };
  return [
    pageHeader({ title: name, parent: PARENT, status: appStatus(app), subtitle: subtitle(app), actions: actionBar(appActions(app), isStack ? edit : undefined) }),
    tabbed(app, route, TABS),
  ];
}
