// Shows the verdicts of /skep/apps, for the list of apps and for an app's page.

import { h } from '../lib/dom.js';
import { plural } from '../lib/format.js';
import { appSummaries } from '../state/apps.js';
import { cluster } from '../state/cluster.js';
import { stackStatus } from '../state/model.js';
import { healthStatus } from '../state/states.js';
import { badge, quiet, relativeTime } from './components.js';
import { icon } from './icons.js';
import { portLinks } from './service-table.js';

/** @typedef {import('../state/apps.js').App} App */
/** @typedef {import('../state/apps.js').AppSummary} AppSummary */
/** @typedef {import('../state/model.js').Status} Status */

/** @type {Partial<Record<NonNullable<AppSummary['Survival']>['Verdict'], Status['tone']>>} */
const SURVIVAL_TONES = { survives: 'ok', 'survives-with-loss': 'ok', unconfirmed: 'warning', waits: 'warning', 'one-copy': 'warning' };

/** @type {Partial<Record<AppSummary['Backup']['State'], Status>>} */
const BACKUP_PROBLEMS = {
  failed: { label: 'failed', tone: 'critical' },
  overdue: { label: 'overdue', tone: 'warning' },
  suspect: { label: 'suspect', tone: 'warning' },
  partial: { label: 'incomplete', tone: 'warning' },
  none: { label: 'none', tone: 'warning' },
};

/**
 * Without the manager's verdict, this is only the state of the tasks.
 * @param {App} app
 * @returns {Status}
 */
export function appStatus({ services, summary, project }) {
  if ((project?.Containers ?? services).length === 0) {
    return { label: project ? 'down' : 'not deployed', tone: 'neutral' };
  }
  if (summary?.Health) {
    return healthStatus(summary.Health);
  }
  const { data, error } = appSummaries();
  return data || error ? stackStatus(services) : { label: 'checking', tone: 'neutral' };
}

/**
 * @param {string} href
 * @param {string} text
 */
const outsideLink = (href, text, style = 'port') => h('a', { class: style, href, target: '_blank', rel: 'noreferrer' }, text, icon('external'));

/** @param {import('../state/projects.js').Project} project */
function projectPorts({ Containers, NodeID }) {
  const address = cluster.nodes.get(NodeID)?.Status.Addr ?? '';
  return Containers.flatMap(({ Ports }) => Ports).flatMap((port) => /^(\d+)->\d+\/tcp$/.exec(port)?.[1] ?? [])
    .map((port) => outsideLink(`http://${address.includes(':') ? `[${address}]` : address}:${port}`, port));
}

/**
 * Links to an app's names or, if it has none, to its published ports.
 * @param {App} app
 */
export const appLinks = ({ services, summary, project }) => (summary?.Links.length
  ? summary.Links.map((href) => outsideLink(href, href.replace('https://', ''), 'port name'))
  : project ? projectPorts(project) : services.flatMap(portLinks));

/** @param {App} app */
export const appAudience = ({ summary }) => summary && (summary.Audience || quiet('not published'));

/** @param {App} app */
export function appSurvival({ summary }) {
  // The owner of a single node can do nothing about it.
  const tone = cluster.nodes.size > 1 && summary?.Survival && SURVIVAL_TONES[summary.Survival.Verdict];
  // A badge does not wrap.
  const [label, loss] = summary?.SurvivalText.split(', ') ?? [];
  return summary?.Survival && (tone ? [badge({ label, tone }), loss && h('div', {}, loss)] : quiet(summary.SurvivalText));
}

/** @param {App} app */
export function appBackup({ summary, project }) {
  if (!summary || (summary.Services.length === 0 && !project)) {
    return null;
  }
  const { State, Time } = summary.Backup;
  const problem = BACKUP_PROBLEMS[State];
  return problem ? [badge(problem), ' ', relativeTime(Time)] : relativeTime(Time) ?? quiet(State.replace('_', ' '));
}

/** @param {string} image */
const tagOf = (image) => /:([^:/]+)$/.exec(image.split('@')[0])?.[1] ?? 'latest';

/** @param {Api.WatchedService} service */
function newerVersion({ Image, Available, NewerRelease, State }) {
  if (Available) {
    const change = tagOf(Available) === tagOf(Image) ? `new build of ${tagOf(Image)}` : `${tagOf(Image)} → ${tagOf(Available)}`;
    return [change, (State === 'skipped' || State === 'unsuitable') && quiet(` (${State})`)];
  }
  if (NewerRelease) {
    return [`${tagOf(Image)} → ${NewerRelease}`, quiet(' (outside the policy)')];
  }
  return State !== 'current' && quiet(State === 'error' ? 'check failed' : State);
}

/** @param {App} app */
export function appVersions({ name, services, summary }) {
  if (!summary || services.length === 0) {
    return null;
  }
  const lines = summary.Images.filter(newerVersion)
    .map((image) => h('div', {}, services.length > 1 && `${image.Name.replace(`${name}_`, '')}: `, newerVersion(image)));
  const unchecked = services.length - summary.Images.length;
  const none = unchecked > 0 ? `none found, ${plural(unchecked, 'service')} not checked` : 'none';
  return lines.length > 0 ? lines : quiet(summary.Images.length === 0 ? 'not checked' : none);
}
