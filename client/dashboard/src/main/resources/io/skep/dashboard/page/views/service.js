// One service: its diagnosis, update progress, tasks, settings and logs.

import { addName } from '../actions/name-actions.js';
import { routeActions } from '../actions/proxy-actions.js';
import { serviceActions } from '../actions/service-actions.js';
import { h } from '../lib/dom.js';
import { capitalize, compareText, plural } from '../lib/format.js';
import { appKeyOf } from '../state/apps.js';
import { cluster } from '../state/cluster.js';
import { findingsAbout, observedStatus } from '../state/findings.js';
import { isCurrent, isJob, newestFirst, nodeName, replicaCounts, serviceStatus, stackOf, tasksOfService, updateProgress } from '../state/model.js';
import { routesOf } from '../state/proxy.js';
import { actionBar } from '../ui/action-dialog.js';
import { bar, card, columns, joined, link, notFound, notice, pageHeader, quiet, relativeTime, tabs } from '../ui/components.js';
import { diagnosis } from '../ui/diagnosis.js';
import { exposureCard } from '../ui/exposure-card.js';
import { logViewer } from '../ui/log-viewer.js';
import { routeTable } from '../ui/route-table.js';
import { environmentCard, settingsCard } from '../ui/service-settings.js';
import { taskTable } from '../ui/task-table.js';
import { usageCard } from '../ui/usage-charts.js';

const PARENT = ['All services', 'services'];

/** @param {Api.Service} service */
function updateCard(service) {
  const update = updateProgress(service);
  if (!update) {
    return service.UpdateStatus?.State === 'rollback_completed' &&
      notice('busy', 'The last update was rolled back ', relativeTime(service.UpdateStatus.CompletedAt), '.');
  }
  return card({ title: capitalize(update.status.label), aside: quiet('started ', relativeTime(update.startedAt)) },
    h('div', { class: 'body prose' },
      h('p', {}, h('b', {}, `${update.done} of ${plural(update.total, 'task')} replaced`), ' ', quiet(update.message)),
      bar(update.done / update.total, update.status.tone)));
}

/** @param {Api.Service} service */
function details(service) {
  const tasks = tasksOfService(service.ID);
  const current = tasks.filter(isCurrent).sort((a, b) => a.slot - b.slot || compareText(nodeName(a.nodeId), nodeName(b.nodeId)));
  const past = newestFirst(tasks.filter((task) => !isCurrent(task)));
  const { running, desired } = replicaCounts(service);
  const routes = routesOf(service);
  const unhealthy = (running < desired && !isJob(service)) || serviceStatus(service).tone === 'critical' || findingsAbout(service.ID).length > 0;
  return [
    updateCard(service),
    unhealthy && diagnosis('service', service.ID, tasks),
    columns([
      routes.length > 0 && card('HTTPS', routeTable(routes, routeActions)),
      card('Tasks', taskTable(current)),
      exposureCard(({ Type, Name }) => Type === 'service' && Name === service.Spec.Name),
      usageCard(service.ID, { kind: 'service', name: service.Spec.Name }),
      past.length > 0 && card('Task history', taskTable(past, { history: true })),
      environmentCard(service),
    ], [settingsCard(service)]),
  ];
}

/** @param {import('../lib/route.js').Route} route */
export default function servicePage(route) {
  const service = cluster.services.get(route.id);
  if (!service) {
    return notFound('service', PARENT);
  }
  const { running, desired } = replicaCounts(service);
  const stack = stackOf(service);
  const subtitle = joined([
    isJob(service) ? link('Runs of this job', 'job', service.ID) : `${running} of ${plural(desired, 'task')} running`,
    ['app ', link(stack || service.Spec.Name, 'app', appKeyOf(service))],
    !isJob(service) && link('Availability', 'availability', stack || service.Spec.Name),
  ], ' · ');
  return [
    pageHeader({ title: service.Spec.Name, parent: PARENT, status: observedStatus(service), subtitle, actions: actionBar([addName({ name: service.Spec.Name, services: [service] }), ...serviceActions(service)]) }),
    tabs(route, { '': 'Details', logs: 'Logs' }),
    route.tab === 'logs' ? logViewer('service', service.ID) : details(service),
  ];
}
