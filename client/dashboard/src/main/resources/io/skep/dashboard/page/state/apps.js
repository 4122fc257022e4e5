// The apps: their live services, joined with the manager's verdicts.

import { compareText } from '../lib/format.js';
import { poll } from '../lib/query.js';
import { cluster } from './cluster.js';
import { isJob, stackOf } from './model.js';

/** @typedef {Api.Item<Api.Get<'apps'>>} AppSummary */

/**
 * A stack, or a service that belongs to none.
 * @typedef {object} App
 * @property {string} key its name in `/skep/stacks/`: NAME or service:NAME
 * @property {string} name
 * @property {boolean} isStack
 * @property {Api.Service[]} services
 * @property {AppSummary} [summary] absent on a Docker Engine, and if the user sees only some of the services
 */

const SERVICE_PREFIX = 'service:';

export const appSummaries = () => poll('skep/apps');

/** @param {Api.Service} service */
export const appKeyOf = (service) => stackOf(service) || SERVICE_PREFIX + service.Spec.Name;

/**
 * @param {string} key
 * @param {Api.Service[]} services
 * @param {AppSummary} [summary]
 * @returns {App}
 */
function createApp(key, services, summary) {
  const isStack = !key.startsWith(SERVICE_PREFIX);
  return { key, name: isStack ? key : key.slice(SERVICE_PREFIX.length), isStack, services, summary };
}

/** Returns the apps by name, including the stacks from git that are not deployed yet. */
export function allApps() {
  const services = Map.groupBy(cluster.services.values(), appKeyOf);
  const summaries = new Map(appSummaries().data?.map((summary) => [summary.Stack ? summary.Name : SERVICE_PREFIX + summary.Name, summary]));
  const undeployed = [...summaries].filter(([, summary]) => summary.Services.length === 0).map(([key]) => key);
  return [...new Set([...services.keys(), ...undeployed])]
    .map((key) => createApp(key, services.get(key) ?? [], summaries.get(key)))
    .sort((a, b) => compareText(a.name, b.name));
}

/**
 * An unknown name gives an app without services, which may still have logs and a history.
 * @param {string} keyOrName a stack takes precedence over a service of the same name
 */
export function appNamed(keyOrName) {
  const apps = allApps();
  return apps.find(({ key }) => key === keyOrName) ?? apps.find(({ name }) => name === keyOrName) ?? createApp(keyOrName, []);
}

/**
 * @param {App} app
 * @returns {import('../lib/query.js').Result<Api.Get<'stacks/NAME/history'>>}
 */
export const appHistory = ({ key }) => poll(`skep/stacks/${encodeURIComponent(key)}/history`, { quick: true });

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
export const findingsOfApp = ({ key, services, summary }, findings = []) => findings.filter(({ ObjectType, ID }) =>
  (ObjectType === 'stack' && ID === key) ||
  (ObjectType === 'service' && services.some((service) => service.ID === ID)) ||
  (ObjectType === 'volume' && summary?.Volumes.includes(ID)));
