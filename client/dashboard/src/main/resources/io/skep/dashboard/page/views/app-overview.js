// The first tab of an app: its problems, its verdicts, its services and its availability.

import { stackProbes } from '../actions/check-actions.js';
import { checkVersions } from '../actions/update-actions.js';
import { h } from '../lib/dom.js';
import { appHistory, findingsOfApp } from '../state/apps.js';
import { clusterStatus } from '../state/findings.js';
import { actionButtons } from '../ui/action-dialog.js';
import { appAudience, appBackup, appLinks, appSurvival, appVersions } from '../ui/app-facts.js';
import { availabilityCard } from '../ui/availability.js';
import { card, notice, properties, relativeTime } from '../ui/components.js';
import { deploymentProgress } from '../ui/deployment-progress.js';
import { findingsList } from '../ui/findings-list.js';
import { serviceTable } from '../ui/service-table.js';
import { chosenProbes, stateNotice } from '../ui/state-notice.js';
import { deploymentAuthor, deploymentChanges, deploymentResult } from '../ui/update-tables.js';

/** @typedef {import('../state/apps.js').App} App */

/** @param {App} app */
const summaryCard = (app) => card('Summary', properties([
  ['Link', appLinks(app)],
  ['Reachable by', appAudience(app)],
  ['Probes', chosenProbes(app.summary?.Health?.Current, stackProbes(app))],
  ['If its node fails', appSurvival(app)],
  ['Last backup', appBackup(app)],
  ['Newer version', [appVersions(app), ' ', actionButtons([checkVersions(app)])]],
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
  const lastChange = appHistory(app).data?.Deployments[0];
  return [
    findings.length > 0 && card('Needs attention', findingsList(findings)),
    health?.Current
      ? stateNotice(health.Current, stackProbes(app), findings.some(({ Kind }) => Kind === 'service'))
      : findings.length === 0 && health?.Cause && notice('warning', `Unobserved: ${health.Cause}`),
    h('div', { class: 'pair' }, app.summary && summaryCard(app), lastChange && lastChangeCard(lastChange)),
    card('Services', serviceTable(app.services, {})),
    health && availabilityCard(app.isStack ? 'stack' : 'service', app.name),
    notices.length > 0 && card('Notices', findingsList(notices)),
  ];
}
