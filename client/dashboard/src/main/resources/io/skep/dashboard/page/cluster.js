// What the page knows of the cluster: read once, and then only what events say has changed.

import { Refusal, get, lines } from './api.js';

export const STACK = 'com.docker.stack.namespace';
const COMING = new Set(['new', 'pending', 'assigned', 'accepted', 'preparing', 'ready', 'starting']);
const FAILED = new Set(['failed', 'rejected', 'orphaned']);

/** Together these tasks are asked for by id; when more have changed, all are read. */
const IDS_MAX = 60;

/**
 * Managers without events about tasks are asked again after so long: longer if the answer took its time, and longer each time
 * that nothing had changed.
 */
const LOOK_AGAIN_MILLIS = 2000;
const LOOK_AGAIN_MILLIS_MAX = 15_000;

export const cluster = {
  nodes: new Map(),
  services: new Map(),
  tasks: new Map(),
  ofNode: new Map(),
  ofService: new Map(),
  ready: false,
  live: false,
  trouble: '',
};

const listeners = new Set();
let drawn = false;

export const onChange = (listener) => listeners.add(listener);

/** Tells all who show something, once for all that changes until the next frame. */
export function changed() {
  if (!drawn) {
    drawn = true;
    const tell = () => {
      drawn = false;
      listeners.forEach((listener) => listener());
    };
    if (document.hidden) {
      setTimeout(tell, 200);
    } else {
      requestAnimationFrame(tell);
    }
  }
}

// Of a task the page keeps what it shows: two thousand whole ones would be some megabytes.
// One that has not changed stays the same object, so that what shows it need not be made again.
const slim = (task) => (cluster.tasks.get(task.ID)?.version === task.Version.Index ? cluster.tasks.get(task.ID) : {
  id: task.ID,
  version: task.Version.Index,
  service: task.ServiceID ?? '',
  node: task.NodeID ?? '',
  slot: task.Slot ?? 0,
  state: task.Status.State,
  since: task.Status.Timestamp ?? task.CreatedAt,
  created: task.CreatedAt,
  message: task.Status.Message ?? '',
  error: task.Status.Err ?? '',
  exit: task.Status.ContainerStatus?.ExitCode ?? 0,
  container: task.Status.ContainerStatus?.ContainerID ?? '',
  image: task.Spec.ContainerSpec?.Image ?? '',
  desired: task.DesiredState,
});

const index = (by) => {
  const map = new Map();
  for (const task of cluster.tasks.values()) {
    const key = task[by];
    const list = map.get(key);
    if (list) {
      list.push(task);
    } else {
      map.set(key, [task]);
    }
  }
  return map;
};

function arrange() {
  cluster.ofNode = index('node');
  cluster.ofService = index('service');
}

async function readNodes() {
  const kept = (node) => {
    const before = cluster.nodes.get(node.ID);
    return before?.Version.Index === node.Version.Index ? before : node;
  };
  cluster.nodes = new Map((await get('nodes')).map((node) => [node.ID, kept(node)]));
}

async function readServices() {
  cluster.services = new Map((await get('services', { status: true })).map((service) => [service.ID, service]));
}

async function readTasks() {
  cluster.tasks = new Map((await get('tasks')).map((task) => [task.ID, slim(task)]));
  arrange();
}

async function readSome(ids) {
  const found = new Map((await get('tasks', { filters: { id: [...ids] } })).map((task) => [task.ID, slim(task)]));
  ids.forEach((id) => (found.has(id) ? cluster.tasks.set(id, found.get(id)) : cluster.tasks.delete(id)));
  arrange();
}

// What an event names is noted, and read together with all that is named until the last answer is there.
const noted = { nodes: false, services: false, tasks: false, ids: new Set() };
let reading = false;

async function readNoted() {
  if (reading) {
    return;
  }
  reading = true;
  try {
    while (noted.nodes || noted.services || noted.tasks || noted.ids.size) {
      const { nodes, services, tasks, ids } = noted;
      Object.assign(noted, { nodes: false, services: false, tasks: false, ids: new Set() });
      await Promise.all([
        nodes && readNodes(),
        services && readServices(),
        tasks || ids.size > IDS_MAX ? readTasks() : ids.size && readSome(ids),
      ]);
      changed();
      await new Promise((resolve) => setTimeout(resolve, 100));
    }
  } finally {
    reading = false;
  }
}

const note = (what) => {
  Object.assign(noted, what);
  readNoted().catch(fail);
};

/** Reads again what an action has just changed. */
export const lookAgain = () => note({ nodes: true, services: true, tasks: true });

let tellsTasks = false;

function heard(event) {
  switch (event.Type) {
    case 'task':
      tellsTasks = true;
      noted.ids.add(event.Actor.ID);
      // How many of a service run is told with the service.
      note({ services: true });
      break;
    case 'node':
      note({ nodes: true, tasks: !tellsTasks });
      break;
    case 'service':
      note({ services: true, tasks: !tellsTasks || event.Action === 'remove' });
      break;
    default:
      break;
  }
}

function fail(error) {
  if (error.name !== 'AbortError') {
    cluster.live = false;
    cluster.trouble = error instanceof Refusal ? error.message : String(error);
    changed();
  }
}

const pause = (millis) => new Promise((resolve) => setTimeout(resolve, millis));

/** Looks at tasks again and again where nobody tells of them. */
async function poll(signal) {
  let wait = LOOK_AGAIN_MILLIS;
  await pause(wait);
  while (!signal.aborted && !tellsTasks) {
    const begin = performance.now();
    const before = newest();
    Object.assign(noted, { services: true, tasks: true });
    await readNoted();
    wait = newest() === before ? Math.min(2 * wait, LOOK_AGAIN_MILLIS_MAX) : LOOK_AGAIN_MILLIS;
    await pause(Math.max(wait, 20 * (performance.now() - begin)));
  }
}

/** The version of what changed last among the tasks. */
const newest = () => [...cluster.tasks.values()].reduce((most, task) => Math.max(most, task.version), cluster.tasks.size);

/** Follows the cluster for good; while the page is hidden it needs no news, and takes no connection. */
export async function follow() {
  for (;;) {
    const session = new AbortController();
    const hide = () => document.hidden && session.abort();
    document.addEventListener('visibilitychange', hide);
    try {
      const types = ['node', 'service', 'task'];
      const events = lines('events', { filters: { type: types } }, session.signal, heard);
      await Promise.all([readNodes(), readServices(), readTasks()]);
      cluster.ready = true;
      cluster.live = true;
      cluster.trouble = '';
      changed();
      poll(session.signal).catch(fail);
      await events;
    } catch (error) {
      fail(error);
    } finally {
      session.abort();
      document.removeEventListener('visibilitychange', hide);
    }
    if (document.hidden) {
      await new Promise((resolve) => document.addEventListener('visibilitychange', resolve, { once: true }));
    } else {
      await pause(1000);
    }
  }
}

export const nodeName = (id) => {
  const node = cluster.nodes.get(id);
  return node ? node.Spec.Name || node.Description?.Hostname || id.slice(0, 12) : id.slice(0, 12);
};

export const serviceName = (id) => cluster.services.get(id)?.Spec.Name ?? id.slice(0, 12);

export const taskName = (task) => `${serviceName(task.service)}.${task.slot || nodeName(task.node)}`;

export const stackOf = (service) => service.Spec.Labels?.[STACK] ?? '';

/** A service's name within its stack. */
export const shortName = (service) => {
  const stack = stackOf(service);
  return stack && service.Spec.Name.startsWith(`${stack}_`) ? service.Spec.Name.slice(stack.length + 1) : service.Spec.Name;
};

/** Whether a task is part of the present: it should run, or still does. */
export const isPresent = (task) =>
  task.desired === 'running' || task.desired === 'ready' || task.desired === 'accepted' || task.desired === 'complete'
    ? task.state !== 'complete'
    : task.state === 'running' || task.state === 'starting';

/** The tasks that had the same place before, newest first. */
export const earlier = (task) =>
  (cluster.ofService.get(task.service) ?? [])
    .filter((each) => each.id !== task.id && (task.slot ? each.slot === task.slot : each.node === task.node))
    .filter((each) => each.created < task.created)
    .sort((a, b) => (a.created < b.created ? 1 : -1));

/** How a task is, in one of five words, each of which has a shape and a colour. */
export function mood(task) {
  if (FAILED.has(task.state)) {
    return 'failed';
  }
  if (task.desired === 'shutdown' || task.desired === 'remove') {
    return 'leaving';
  }
  if (COMING.has(task.state)) {
    return 'coming';
  }
  return task.state === 'running' ? 'running' : 'over';
}

/** How many tasks of a service run, and should. */
export function replicas(service) {
  const status = service.ServiceStatus ?? {};
  return { running: status.RunningTasks ?? 0, wanted: status.DesiredTasks ?? 0 };
}

/** The newest error among the tasks of a service that lacks some, or what they wait for. */
export function complaint(service) {
  const { running, wanted } = replicas(service);
  if (running >= wanted) {
    return '';
  }
  const tasks = (cluster.ofService.get(service.ID) ?? []).filter((task) => task.error || mood(task) === 'coming');
  tasks.sort((a, b) => (a.since < b.since ? 1 : -1));
  const waiting = tasks.find((task) => task.error);
  return waiting?.error ?? tasks[0]?.message ?? '';
}
