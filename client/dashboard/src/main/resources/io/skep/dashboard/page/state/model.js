// Names and states derived from the cluster's objects.

import { compareText } from '../lib/format.js';
import { cluster } from './cluster.js';

/** @typedef {import('./cluster.js').Task} Task */
/** @typedef {'ok' | 'busy' | 'warning' | 'critical' | 'neutral'} Tone */
/** @typedef {{label: string, tone: Tone}} Status */

export const STACK_LABEL = 'com.docker.stack.namespace';

const FAILED_STATES = new Set(['failed', 'rejected', 'orphaned']);
const ENDED_STATES = new Set([...FAILED_STATES, 'complete', 'shutdown', 'remove']);

/** @type {Record<string, string>} */
const ARCHITECTURES = { x86_64: 'amd64', aarch64: 'arm64', armv7l: 'arm/v7', armv6l: 'arm/v6' };

/** @type {Record<string, Status>} */
const UPDATE_STATES = {
  updating: { label: 'updating', tone: 'busy' },
  paused: { label: 'update paused', tone: 'critical' },
  rollback_started: { label: 'rolling back', tone: 'warning' },
  rollback_paused: { label: 'rollback paused', tone: 'critical' },
};

/** @type {Tone[]} */
const TONES_BY_URGENCY = ['critical', 'warning', 'busy', 'ok', 'neutral'];

/**
 * Returns 0 for the most urgent status.
 * @param {Status} status
 */
export const urgency = (status) => TONES_BY_URGENCY.indexOf(status.tone);

/** @param {Status[]} statuses at least one */
export const worstStatus = (statuses) => statuses.reduce((worst, status) => (urgency(status) < urgency(worst) ? status : worst));

/** @param {string} id */
export function nodeName(id) {
  const node = cluster.nodes.get(id);
  return node?.Spec.Name || node?.Description?.Hostname || id.slice(0, 12);
}

export const sortedNodes = () => [...cluster.nodes.values()].sort((a, b) => compareText(nodeName(a.ID), nodeName(b.ID)));

/** @param {Api.Node} node */
export const nodeRole = (node) => (node.ManagerStatus?.Leader ? 'leader' : node.Spec.Role);

/** @param {Api.Node} node */
export const nodeAddress = ({ Status, ManagerStatus }) =>
  (Status.Addr && Status.Addr !== '0.0.0.0' ? Status.Addr : (ManagerStatus?.Addr ?? '').replace(/:\d+$|[[\]]/g, ''));

/** @param {Api.Node} node */
export function nodePlatform(node) {
  const { OS, Architecture } = node.Description?.Platform ?? {};
  return Architecture ? `${OS}/${ARCHITECTURES[Architecture] ?? Architecture}` : '';
}

/**
 * @param {Api.Node} node
 * @returns {Status}
 */
export function nodeStatus(node) {
  if (node.Status.State !== 'ready') {
    return { label: node.Status.State, tone: 'critical' };
  }
  return node.Spec.Availability === 'active'
    ? { label: 'ready', tone: 'ok' }
    : { label: node.Spec.Availability === 'drain' ? 'drained' : 'paused', tone: 'warning' };
}

/** @param {string} id */
export const serviceName = (id) => cluster.services.get(id)?.Spec.Name ?? id.slice(0, 12);

/** @param {string} name */
export const findService = (name) => [...cluster.services.values()].find((service) => service.Spec.Name === name);

/** @param {Api.Service} service */
export const stackOf = (service) => service.Spec.Labels?.[STACK_LABEL] ?? '';

/** Returns the services of each stack, by its name. */
export function servicesByStack() {
  const stacks = Map.groupBy(cluster.services.values(), stackOf);
  stacks.delete('');
  return stacks;
}

/** @param {Api.Service} service */
export const isJob = ({ Spec }) => Boolean(Spec.Mode.ReplicatedJob ?? Spec.Mode.GlobalJob);

/**
 * Counts the replicas that have exited with 0 and are not restarted.
 * @param {Api.Service} service
 */
const completedReplicas = (service) => [...Map.groupBy(tasksOfService(service.ID), (task) => task.slot).values()]
  .filter((tasks) => newestFirst(tasks)[0]?.state === 'complete').length;

/**
 * Docker's API lists completed replicas as desired, although none is missing.
 * @param {Api.Service} service
 */
export function replicaCounts(service) {
  const { RunningTasks: running = 0, DesiredTasks: desired = 0 } = service.ServiceStatus ?? {};
  return { running, desired: running < desired && service.Spec.Mode.Replicated ? Math.max(running, desired - completedReplicas(service)) : desired };
}

/**
 * Sums the replicas of services. Surplus tasks of one service do not make up for missing ones of another.
 * @param {Api.Service[]} services
 */
export const totalReplicas = (services) => services.filter((service) => !isJob(service)).map(replicaCounts).reduce(
  (sum, { running, desired }) => ({ running: sum.running + Math.min(running, desired), desired: sum.desired + desired }),
  { running: 0, desired: 0 });

/** @param {string} serviceId */
export const tasksOfService = (serviceId) => cluster.tasksByService.get(serviceId) ?? [];

/** @param {string} nodeId '' for unscheduled tasks */
export const currentTasksOfNode = (nodeId) => (cluster.tasksByNode.get(nodeId) ?? []).filter(isCurrent);

/**
 * Returns the progress of an unfinished update or rollback. A task counts as updated if it was created since the start.
 * @param {Api.Service} service
 */
export function updateProgress(service) {
  const update = service.UpdateStatus;
  if (!update || !UPDATE_STATES[update.State]) {
    return null;
  }
  const startedAt = Date.parse(update.StartedAt);
  const done = tasksOfService(service.ID)
    .filter((task) => task.createdAt >= startedAt && task.state === 'running' && task.desiredState === 'running').length;
  return { status: UPDATE_STATES[update.State], done, total: replicaCounts(service).desired, startedAt, message: update.Message ?? '' };
}

/**
 * @param {Api.Service} service
 * @returns {Status}
 */
export function serviceStatus(service) {
  const { running, desired } = replicaCounts(service);
  const update = UPDATE_STATES[service.UpdateStatus?.State ?? ''];
  if (service.Stopped) {
    return running > 0 ? { label: 'stopping', tone: 'busy' } : { label: 'stopped', tone: 'neutral' };
  }
  if (isJob(service)) {
    return running > 0 ? { label: 'job running', tone: 'busy' } : { label: 'job', tone: 'neutral' };
  }
  if (update) {
    return update;
  }
  if (running >= desired) {
    return desired > 0 ? { label: 'running', tone: 'ok' } : { label: 'stopped', tone: 'neutral' };
  }
  if (!serviceError(service) && tasksOfService(service.ID).some((task) => isCurrent(task) && task.state !== 'running')) {
    return { label: 'starting', tone: 'busy' };
  }
  return running > 0 ? { label: 'degraded', tone: 'warning' } : { label: 'down', tone: 'critical' };
}

/**
 * A stack is down only if none of its tasks runs.
 * @param {Api.Service[]} services
 * @returns {Status}
 */
export function stackStatus(services) {
  const worst = worstStatus(services.map(serviceStatus));
  return worst.label === 'down' && totalReplicas(services).running > 0 ? { label: 'degraded', tone: 'warning' } : worst;
}

/**
 * Returns the newest task error of a service that lacks replicas, or ''.
 * @param {Api.Service} service
 */
export function serviceError(service) {
  const { running, desired } = replicaCounts(service);
  const tasks = running < desired && !isJob(service) ? tasksOfService(service.ID) : [];
  return newestFirst(tasks.filter((task) => task.error))[0]?.error ?? '';
}

/** @param {Task[]} tasks */
export const newestFirst = (tasks) => tasks.toSorted((a, b) => b.createdAt - a.createdAt);

/** @param {Task} task */
export const taskName = (task) => `${serviceName(task.serviceId)}.${task.slot || nodeName(task.nodeId) || task.id.slice(0, 12)}`;

/** @param {Task} task */
export const hasFailed = (task) => FAILED_STATES.has(task.state);

/** @param {Task} task */
const shouldRun = (task) => task.desiredState !== 'shutdown' && task.desiredState !== 'remove';

/**
 * Returns whether a task should run or still does. The others are history.
 * @param {Task} task
 */
export const isCurrent = (task) => (shouldRun(task) ? !ENDED_STATES.has(task.state) : task.state === 'running' || task.state === 'starting');

/**
 * Returns the earlier tasks of the same slot, or of the same node for a global service, newest first.
 * @param {Task} task
 */
export const predecessors = (task) => newestFirst(tasksOfService(task.serviceId)
  .filter((other) => other.createdAt < task.createdAt && (task.slot ? other.slot === task.slot : other.nodeId === task.nodeId)));

/**
 * @param {Task} task
 * @returns {Status}
 */
export function taskStatus(task) {
  if (ENDED_STATES.has(task.state)) {
    return { label: task.state, tone: hasFailed(task) ? 'critical' : 'neutral' };
  }
  if (!shouldRun(task)) {
    return { label: isCurrent(task) ? 'stopping' : 'shutdown', tone: 'neutral' };
  }
  if (task.state === 'running') {
    return { label: 'running', tone: 'ok' };
  }
  if (task.state === 'pending') {
    return { label: 'pending', tone: task.error ? 'warning' : 'busy' };
  }
  const [previous] = predecessors(task);
  return previous && hasFailed(previous) ? { label: 'restarting', tone: 'critical' } : { label: 'starting', tone: 'busy' };
}
