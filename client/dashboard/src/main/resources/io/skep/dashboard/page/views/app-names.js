// An app's names, and who can reach it.

import { addName } from '../actions/name-actions.js';
import { addProjectName, approveNode } from '../actions/project-actions.js';
import { routeActions } from '../actions/proxy-actions.js';
import { projectId, projectTarget, qualifiedName } from '../state/projects.js';
import { proxyStatus, routesOf } from '../state/proxy.js';
import { actionButtons } from '../ui/action-dialog.js';
import { card, code, empty, whenLoaded } from '../ui/components.js';
import { exposureCard } from '../ui/exposure-card.js';
import { routeTable } from '../ui/route-table.js';

/** @param {Pick<import('../state/apps.js').App, 'name' | 'services' | 'project'>} app */
export function namesCard(app) {
  const { project, services } = app;
  const needsApproval = project && project.Policy !== 'approved';
  const whenEmpty = needsApproval
    ? `Names need an approval, which lets everyone who can start containers on ${project.Node} choose them.`
    : 'No names yet. A name gives the app an HTTPS address, with an optional login.';
  /** @param {Api.ProxyRoute} route */
  const isOfProject = (route) => project && `${projectTarget(route)?.node}/${projectTarget(route)?.project}` === projectId(project);
  const action = needsApproval ? approveNode(project) : project ? addProjectName(project) : addName(app);
  return card({ title: 'Names', aside: actionButtons([action]) }, whenLoaded(proxyStatus(), ({ Enabled, Routes }) => (Enabled
    ? routeTable([...services.flatMap(routesOf), ...Routes.filter(isOfProject)], routeActions, { showService: services.length !== 1, whenEmpty })
    : empty('Names need the proxy. Start it with ', code('skep proxy up'), '.'))));
}

/** @param {import('../state/apps.js').App} app */
export const namesTab = (app) => [
  namesCard(app),
  exposureCard(({ Type, Name }) => (app.project
    ? Type === 'project' && Name.startsWith(`${qualifiedName(app.project)}/`)
    : Type === 'service' && app.services.some(({ Spec }) => Spec.Name === Name)), { showOwner: app.services.length !== 1 }),
];
