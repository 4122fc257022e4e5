// The findings of skep status.

import { get, isUnsupported } from '../lib/api.js';
import { query } from '../lib/query.js';
import { appSummaries } from './apps.js';
import { cluster } from './cluster.js';
import { nodeName, serviceError, serviceStatus, updateProgress } from './model.js';
import { stateStatus } from './states.js';

/** @type {Pick<Api.Finding, 'Code' | 'Details' | 'Hints'>} */
const DERIVED = { Code: 'unknown', Details: [], Hints: [] };

/**
 * Derives the most important findings for a Docker Engine.
 * @returns {Api.Status}
 */
function deriveStatus() {
  const nodes = [...cluster.nodes.values()];
  /** @type {Api.Finding[]} */
  const findings = [];
  for (const { ID, Status } of nodes.filter((node) => node.Status.State !== 'ready')) {
    findings.push({ ...DERIVED, Severity: 'critical', Kind: 'node', ObjectType: 'node', ID, Name: nodeName(ID), Message: `is ${Status.State}` });
  }
  for (const service of cluster.services.values()) {
    const { tone, label } = serviceStatus(service);
    if (tone === 'critical' || tone === 'warning') {
      const Details = [serviceError(service)];
      findings.push({ ...DERIVED, Severity: tone, Kind: 'service', ObjectType: 'service', ID: service.ID, Name: service.Spec.Name, Message: label, Details });
    }
  }
  return { Findings: findings };
}

/** @returns {Promise<Api.Status>} */
const loadStatus = () => get('skep/status').catch((error) => (isUnsupported(error) ? deriveStatus() : Promise.reject(error)));

export const clusterStatus = () => query('status', loadStatus, 4000, String(cluster.loaded));

/** @param {Api.Finding['Severity']} severity */
export const severityTone = (severity) => (severity === 'critical' ? 'critical' : 'warning');

/** @param {string} id of a node, service or volume */
export const findingsAbout = (id) => clusterStatus().data?.Findings.filter((finding) => finding.ID === id) ?? [];

/** @param {Api.Finding} finding */
const runsButFails = ({ Code }) => Code === 'service_unreachable' || Code === 'service_crash_loop';

/** @type {WeakMap<object, Map<string, import('./states.js').ServiceState>>} by the response that has them */
const serviceStates = new WeakMap();

/** @param {Api.Service} service */
function stateOf({ Spec }) {
  const apps = appSummaries().data;
  if (apps && !serviceStates.has(apps)) {
    serviceStates.set(apps, new Map(apps.flatMap(({ Health, Project }) => (!Project && Health?.Current?.Services) || []).map((each) => [each.Name, each])));
  }
  return apps && serviceStates.get(apps)?.get(Spec.Name);
}

/**
 * Returns a service's state. Without one, as for a user who sees only a part of the app, the tasks and findings decide.
 * @param {Api.Service} service
 * @returns {ReturnType<typeof serviceStatus>}
 */
export function observedStatus(service) {
  const status = serviceStatus(service);
  const current = stateOf(service);
  if (current && !service.Stopped && !updateProgress(service)) {
    return stateStatus(current);
  }
  const { Findings = [], Acknowledged = [], Notices = [] } = clusterStatus().data ?? {};
  if (['critical', 'warning'].includes(status.tone) && Notices.some(({ ID, Code }) => ID === service.ID && Code === 'service_interrupted')) {
    return { label: 'interrupted', tone: 'busy' };
  }
  const finding = [...Findings, ...Acknowledged].find((each) => each.ID === service.ID && runsButFails(each));
  if (status.tone !== 'ok' || !finding) {
    return status;
  }
  return finding.Severity === 'critical' ? { label: 'unreachable', tone: 'critical' } : { label: 'degraded', tone: 'warning' };
}
