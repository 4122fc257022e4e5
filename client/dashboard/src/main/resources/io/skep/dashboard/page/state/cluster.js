// The cluster's nodes, services and tasks: loaded once, then updated as events name them.

import { get, streamJson } from '../lib/api.js';
import { errorMessage } from '../lib/format.js';
import { delay, redraw } from '../lib/redraw.js';
import { recordEvent, recordTask } from './timeline.js';

/** Up to this many changed tasks are requested by ID; beyond that, all are reloaded. */
const TASK_IDS_MAX = 60;
const POLL_MILLIS_MIN = 2000;
const POLL_MILLIS_MAX = 15_000;
const EVENT_TYPES = ['node', 'service', 'task', 'network', 'secret', 'config'];

/** @typedef {ReturnType<typeof summarize>} Task */

export const cluster = {
  /** @type {Map<string, Api.Node>} */
  nodes: new Map(),
  /** @type {Map<string, Api.Service>} */
  services: new Map(),
  /** @type {Map<string, Task>} */
  tasks: new Map(),
  /** @type {Map<string, Task[]>} unscheduled tasks have the key '' */
  tasksByNode: new Map(),
  /** @type {Map<string, Task[]>} */
  tasksByService: new Map(),
  loaded: false,
  /** Why the data is missing or out of date. */
  error: '',
};

const nothingStale = () => ({ nodes: false, services: false, tasks: false, taskIds: /** @type {Set<string>} */ (new Set()) });
let stale = nothingStale();
let reloading = false;
let hasTaskEvents = false;
let session = new AbortController();

/**
 * Keeps only what the views show, because thousands of complete tasks take megabytes.
 * @param {Api.Task} task
 */
const summarize = (task) => ({
  id: task.ID,
  version: task.Version.Index,
  serviceId: task.ServiceID ?? '',
  nodeId: task.NodeID ?? '',
  slot: task.Slot ?? 0,
  state: task.Status.State,
  desiredState: task.DesiredState,
  createdAt: Date.parse(task.CreatedAt),
  changedAt: Date.parse(task.Status.Timestamp ?? task.CreatedAt),
  message: task.Status.Message ?? '',
  error: task.Status.Err ?? '',
  containerId: task.Status.ContainerStatus?.ContainerID ?? '',
  image: task.Spec.ContainerSpec?.Image ?? '',
  ports: task.Status.PortStatus?.Ports ?? [],
});

/** @param {string[]} [ids] all tasks if absent */
async function loadTasks(ids) {
  /** @type {Api.Task[]} */
  const found = await get('tasks', { filters: ids && { id: ids } });
  const tasks = new Map(ids ? cluster.tasks : []);
  ids?.forEach((id) => tasks.delete(id));
  for (const task of found.map(summarize)) {
    if (cluster.tasks.get(task.id)?.state !== task.state) {
      recordTask(task);
    }
    tasks.set(task.id, task);
  }
  cluster.tasks = tasks;
  cluster.tasksByNode = Map.groupBy(tasks.values(), (task) => task.nodeId);
  cluster.tasksByService = Map.groupBy(tasks.values(), (task) => task.serviceId);
}

/**
 * @template {{ID: string}} T
 * @param {T[]} objects
 */
const indexById = (objects) => new Map(objects.map((object) => [object.ID, object]));

/** @param {typeof stale} parts */
async function load({ nodes, services, tasks, taskIds }) {
  await Promise.all([
    tasks || taskIds.size > TASK_IDS_MAX ? loadTasks() : taskIds.size > 0 && loadTasks([...taskIds]),
    nodes && get('nodes').then((found) => { cluster.nodes = indexById(found); }),
    services && get('services', { status: true }).then((found) => { cluster.services = indexById(found); }),
  ]);
  redraw();
}

/** @param {unknown} error */
function disconnect(error) {
  if (!session.signal.aborted) {
    cluster.error = errorMessage(error);
    session.abort();
    redraw();
  }
}

/**
 * Reloads parts of the cluster. Requests that arrive meanwhile are merged, and a slow manager is asked less often.
 * @param {Partial<typeof stale>} parts
 */
export async function reloadCluster(parts = { nodes: true, services: true, tasks: true }) {
  Object.assign(stale, parts);
  if (reloading) {
    return;
  }
  reloading = true;
  try {
    while (stale.nodes || stale.services || stale.tasks || stale.taskIds.size > 0) {
      const start = performance.now();
      const due = stale;
      stale = nothingStale();
      await load(due);
      await delay(Math.max(100, performance.now() - start));
    }
  } catch (error) {
    disconnect(error);
  } finally {
    reloading = false;
  }
}

/** @param {Api.Event} event */
function onEvent(event) {
  if (event.Type === 'task') {
    hasTaskEvents = true;
    stale.taskIds.add(event.Actor.ID);
    // The services carry the counts of running tasks.
    reloadCluster({ services: true });
    return;
  }
  recordEvent(event);
  redraw();
  if (event.Type === 'node') {
    reloadCluster({ nodes: true, services: true });
  } else if (event.Type === 'service') {
    reloadCluster({ services: true });
  }
}

const newestTaskVersion = () => [...cluster.tasks.values()].reduce((newest, task) => Math.max(newest, task.version), cluster.tasks.size);

/**
 * Polls until the first task event, which a Docker manager never sends. The first round covers the time before the stream was open.
 * @param {AbortSignal} signal
 */
async function pollTasks(signal) {
  let interval = POLL_MILLIS_MIN;
  do {
    await delay(interval);
    const before = newestTaskVersion();
    if (!signal.aborted) {
      await reloadCluster({ services: true, tasks: true });
    }
    interval = newestTaskVersion() === before ? Math.min(2 * interval, POLL_MILLIS_MAX) : POLL_MILLIS_MIN;
  } while (!signal.aborted && !hasTaskEvents);
}

/** Follows the cluster forever. A hidden page closes its stream, because a browser has only six connections for all its tabs. */
export async function followCluster() {
  document.addEventListener('visibilitychange', () => document.hidden && session.abort());
  for (;;) {
    session = new AbortController();
    try {
      await load({ ...nothingStale(), nodes: true, services: true, tasks: true });
      Object.assign(cluster, { loaded: true, error: '' });
      if (!document.hidden) {
        // The first view is drawn before the stream replays its history.
        await delay(100);
        pollTasks(session.signal);
        await streamJson('events', { since: 1, filters: { type: EVENT_TYPES } }, session.signal, onEvent);
      }
    } catch (error) {
      disconnect(error);
    }
    session.abort();
    await (document.hidden
      ? new Promise((resolve) => { document.addEventListener('visibilitychange', resolve, { once: true }); })
      : delay(1000));
  }
}
