// The actions on a project and its names.

import { call, get } from '../lib/api.js';
import { query } from '../lib/query.js';
import { ADMIN_ONLY } from '../state/permissions.js';
import { isUp, projectTarget, qualifiedName, servicesOf } from '../state/projects.js';
import { proxyStatus } from '../state/proxy.js';
import { commandAction } from '../ui/command-action.js';
import { whenPreviewed } from '../ui/messages.js';
import { awaitProxies, exposureChanges, invalidName, nameWarnings, newName, newNameFields, routeChanges } from './name-fields.js';

/** @typedef {import('../ui/action-dialog.js').Action} Action */
/** @typedef {import('../ui/action-dialog.js').Values} Values */
/** @typedef {import('../state/projects.js').Project} Project */

const PREVIEW_MAX_AGE_MILLIS = 4000;

/**
 * @param {Project} project
 * @param {string} [service] instead of all
 * @returns {(Action | false)[]}
 */
export function lifecycleActions(project, service) {
  const containers = project.Containers.filter(({ Service, State }) => State !== 'unknown' && (!service || Service === service));
  const active = containers.some((container) => isUp(container) || ['paused', 'crash_loop'].includes(container.State));
  /** @param {string} label */
  const action = (label) => commandAction({
    label,
    subject: service ?? project.Reference,
    permission: ADMIN_ONLY,
    commands: () => [['app', label.toLowerCase(), qualifiedName(project), ...service ? [service] : []]],
  });
  return [
    containers.some(({ State }) => !active || State === 'stopped' || State === 'failed') && action('Start'),
    active && action('Restart'),
    active && action('Stop'),
  ];
}

/** @param {Project} project */
export const approveNode = ({ Node, NodeID }) => commandAction({
  label: 'Approve',
  subject: `the projects of ${Node}`,
  permission: ADMIN_ONLY,
  commands: () => [['app', 'policy', NodeID, 'approved']],
});

/**
 * @param {(values: Values) => {node: string, project: string, service: string}} targetOf
 * @param {(values: Values) => import('./name-fields.js').Change} changeOf
 * @returns {Pick<Action, 'onOpen' | 'isReady' | 'preview' | 'run'>}
 */
function nameChange(targetOf, changeOf) {
  let openedAt = 0;
  /**
   * @param {Values} values
   * @returns {string}
   */
  function path(values) {
    const { node, project, service } = targetOf(values);
    return `skep/nodes/${node}/projects/${project}/services/${service}/names`;
  }
  /**
   * @param {Values} values
   * @returns {import('../lib/query.js').Result<import('./name-fields.js').Preview>}
   */
  const preview = (values) => query(`name ${openedAt} ${JSON.stringify(values)}`, () => get(path(values), changeOf(values)), PREVIEW_MAX_AGE_MILLIS);
  return {
    onOpen: () => {
      openedAt = Date.now();
    },
    isReady: (values) => preview(values).data !== undefined,
    preview: (values) => whenPreviewed(preview(values), (data) => [exposureChanges(data), nameWarnings(data)]),
    run: async (values, report) => {
      await call('POST', path(values), changeOf(values));
      await awaitProxies(report);
      return 'Done.';
    },
  };
}

/**
 * @param {Project} project
 * @returns {Action | false}
 */
export function addProjectName(project) {
  const services = servicesOf(project);
  const likely = project.Containers.find(({ Ports, ProxyLabels }) => Ports.length > 0 || Object.keys(ProxyLabels).length > 0)?.Service ?? services[0];
  return Boolean(proxyStatus().data?.Enabled) && {
    label: 'Add a name',
    subject: `to ${project.Reference}`,
    permission: ADMIN_ONLY,
    fields: [
      { name: 'service', label: 'Service', value: likely, options: () => services.map((value) => ({ value, label: value })), when: () => services.length > 1 },
      ...newNameFields(undefined),
    ],
    validate: invalidName,
    ...nameChange(({ service }) => ({ node: project.NodeID, project: project.Name, service: service || likely }), newName),
  };
}

/**
 * @param {Api.ProxyRoute} route
 * @returns {Action[]} none unless it leads to a project
 */
export function projectNameActions(route) {
  const target = projectTarget(route);
  return target ? routeChanges(route, ADMIN_ONLY, (changeOf) => nameChange(() => target, changeOf)) : [];
}
