// The apps: their live services, joined with the manager's verdicts.

import { compareText } from '../lib/format.js';
import { poll } from '../lib/query.js';
import { cluster } from './cluster.js';
import { isJob, stackOf } from './model.js';
import { projectId } from './projects.js';

/** @typedef {Api.Item<Api.Get<'apps'>>} AppSummary */

/**
 * A stack, a service that belongs to none, or a project.
 * @typedef {object} App
 * @property {string} key NAME or service:NAME, as in `/skep/stacks/`, or project:NAME
 * @property {string} name in commands
 * @property {boolean} isStack
 * @property {Api.Service[]} services none for a project
 * @property {import('./projects.js').Project} [project]
 * @property {AppSummary} [summary] absent on a Docker Engine, and if the user sees only some of the services
 */

const SERVICE_PREFIX = 'service:';

/** Each request lists the repositories. */
const TIMELINE_MAX_AGE_MILLIS = 60_000;

export const appSummaries = () => poll('skep/apps', { all: true });

export const projects = () => appSummaries().data?.flatMap(({ Project }) => Project ?? []) ?? [];

/** @param {Api.Service} service */
export const appKeyOf = (service) => stackOf(service) || SERVICE_PREFIX + service.Spec.Name;

/**
 * @param {string} key
 * @param {Api.Service[]} services
 * @param {AppSummary} [summary]
 * @returns {App}
 */
function createApp(key, services, summary) {
  const name = key.replace(/^(service|project):/, '');
  return { key, name, isStack: name === key, services, summary, project: summary?.Project };
}

/** @param {AppSummary} summary */
const keyOf = ({ Name, Reference, Stack, Project }) => (Project ? `project:${Reference}` : Stack ? Name : SERVICE_PREFIX + Name);

/** Returns the apps by name, including the stacks from git that are not deployed yet. */
export function allApps() {
  const services = Map.groupBy(cluster.services.values(), appKeyOf);
  const summaries = new Map(appSummaries().data?.map((summary) => [keyOf(summary), summary]));
  const others = [...summaries].filter(([, summary]) => summary.Project || summary.Services.length === 0).map(([key]) => key);
  return [...new Set([...services.keys(), ...others])]
    .map((key) => createApp(key, services.get(key) ?? [], summaries.get(key)))
    .sort((a, b) => compareText(a.name, b.name));
}

/**
 * An unknown name gives an app without services, which may still have logs and a history.
 * @param {string} keyOrName a stack takes precedence over other apps of the same name. NODE/PROJECT also finds a project that has left that node
 */
export function appNamed(keyOrName) {
  const apps = allApps();
  return apps.find(({ key }) => key === keyOrName)
    ?? apps.find(({ name, project }) => name === keyOrName || (project && projectId(project) === keyOrName))
    ?? apps.find(({ project }) => project?.Name === keyOrName.split('/').at(-1))
    ?? createApp(keyOrName, []);
}

/**
 * @param {Pick<App, 'key'>} app
 * @returns {import('../lib/query.js').Result<Api.Get<'stacks/NAME/history'>>}
 */
export const appHistory = ({ key }) => poll(`skep/stacks/${encodeURIComponent(key)}/history`, { quick: true });

/** @param {string} app its name in commands */
export const appTimeline = (app) => poll('skep/apps/history', { app }, TIMELINE_MAX_AGE_MILLIS);

/**
 * Returns the services that could have an update policy, but have none. Setting one would run a job again.
 * @param {App} app
 */
export const uncheckedServices = ({ services, summary }) => services.filter((service) => !isJob(service)
  && /^[^@]+(:[^@/]+@.+)?$/.test(service.Spec.TaskTemplate.ContainerSpec?.Image ?? '') // A digest alone has no tag to follow.
  && summary?.Images.every(({ ID }) => ID !== service.ID));

/**
 * Selects the findings about an app, its services and its volumes.
 * @param {App} app
 * @param {Api.Finding[]} [findings]
 */
export const findingsOfApp = ({ key, services, summary, project }, findings = []) => findings.filter(({ ObjectType, ID }) =>
  (project && ID === projectId(project)) ||
  (ObjectType === 'stack' && ID === key) ||
  (ObjectType === 'service' && services.some((service) => service.ID === ID)) ||
  (ObjectType === 'volume' && summary?.Volumes.includes(ID)));
