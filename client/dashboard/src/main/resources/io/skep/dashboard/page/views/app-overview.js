// The first tab of an app: its problems, its verdicts, its services and its availability.

import { probeSetter } from '../actions/check-actions.js';
import { checkVersions } from '../actions/update-actions.js';
import { h } from '../lib/dom.js';
import { appHistory, findingsOfApp } from '../state/apps.js';
import { clusterStatus } from '../state/findings.js';
import { projectId, qualifiedName } from '../state/projects.js';
import { actionButtons } from '../ui/action-dialog.js';
import { appAudience, appBackup, appLinks, appSurvival, appVersions } from '../ui/app-facts.js';
import { availabilityCard } from '../ui/availability.js';
import { card, codeLines, link, notice, properties, relativeTime } from '../ui/components.js';
import { containerTable } from '../ui/container-table.js';
import { deploymentProgress } from '../ui/deployment-progress.js';
import { diagnosis } from '../ui/diagnosis.js';
import { findingsList } from '../ui/findings-list.js';
import { serviceTable } from '../ui/service-table.js';
import { chosenProbes, stateNotice } from '../ui/state-notice.js';
import { deploymentAuthor, deploymentChanges, deploymentResult } from '../ui/update-tables.js';

/** @typedef {import('../state/apps.js').App} App */

/** @param {App} app */
const summaryCard = (app) => card('Summary', properties([
  ['Link', appLinks(app)],
  ['Reachable by', appAudience(app)],
  ['Probes', chosenProbes(app.summary?.Health?.Current, probeSetter(app))],
  ['If its node fails', appSurvival(app)],
  ['Last backup', appBackup(app)],
  ['Version', app.summary?.Version],
  ['Newer version', !app.project && [appVersions(app), ' ', actionButtons([checkVersions(app)])]],
  ['Node', app.project && link(app.project.Node, 'node', app.project.NodeID)],
  ['Compose files', codeLines(app.project?.Files)],
]));

/** @param {Api.StackUpdate} update */
const lastChangeCard = (update) => card('Last change', properties([
  ['Started', relativeTime(update.StartedAt)],
  ['By', deploymentAuthor(update)],
  ['Changes', deploymentChanges(update)],
  update.Finished ? ['Result', deploymentResult(update)] : ['Progress', deploymentProgress(update)],
]));

/** @param {App} app */
export function overviewTab(app) {
  const status = clusterStatus().data;
  const findings = findingsOfApp(app, status?.Findings);
  // On a single node, only a backup helps, and the summary says whether there is one.
  const notices = findingsOfApp(app, status?.Notices).filter(({ Code }) => Code !== 'app_unprotected' || status?.Nodes?.Total !== 1);
  const health = app.summary?.Health;
  const { project } = app;
  const lastChange = !project && appHistory(app).data?.Deployments[0];
  return [
    findings.length > 0
      ? card('Needs attention', findingsList(findings))
      : project && health?.Current?.State === 'failing' && diagnosis('project', projectId(project)),
    health?.Current
      ? stateNotice(health.Current, probeSetter(app), findings.some(({ Kind }) => Kind === 'service'))
      : findings.length === 0 && health?.Cause && notice('warning', `Unobserved: ${health.Cause}`),
    h('div', { class: 'pair' }, app.summary && summaryCard(app), lastChange && lastChangeCard(lastChange)),
    project ? card('Containers', containerTable(project)) : card('Services', serviceTable(app.services, {})),
    health && (project ? availabilityCard('project', qualifiedName(project)) : availabilityCard(app.isStack ? 'stack' : 'service', app.name)),
    notices.length > 0 && card('Notices', findingsList(notices)),
  ];
}
