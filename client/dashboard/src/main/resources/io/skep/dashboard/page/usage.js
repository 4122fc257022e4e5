// What tasks use, measured again and again for the last hour. All of it is in memory, and bounded: a value for each quarter
// of a minute, and for at most so many tasks.

import { get } from './api.js';
import { changed, cluster } from './cluster.js';

const STEP_MILLIS = 15_000;
export const STEPS = 240;
const SERIES_MAX = 3000;

/** So many tasks are asked in one step; where there are more, each has its turn in one of the next. */
const ASKED_MAX = 120;

/** Nodes that cannot be asked (stock Docker Engines) are left alone for so many steps. */
const SILENT_STEPS = 20;

const series = new Map();
const last = new Map();
const silent = new Map();
let step = 0;
let turn = 0;

const now = () => Math.floor(Date.now() / STEP_MILLIS);

/** Two rings of numbers: processors and memory. NaN is where nothing was measured. */
function ring(key) {
  let found = series.get(key);
  if (!found) {
    found = { cores: new Float64Array(STEPS).fill(NaN), memory: new Float64Array(STEPS).fill(NaN), at: 0 };
    series.set(key, found);
    if (series.size > SERIES_MAX) {
      series.delete([...series].sort((a, b) => a[1].at - b[1].at)[0][0]);
    }
  }
  return found;
}

function put(key, cores, memory) {
  const found = ring(key);
  for (let missed = Math.max(found.at + 1, step - STEPS + 1); found.at && missed < step; missed++) {
    found.cores[missed % STEPS] = NaN;
    found.memory[missed % STEPS] = NaN;
  }
  found.cores[step % STEPS] = cores;
  found.memory[step % STEPS] = memory;
  found.at = step;
}

/** Returns the last hour of a task, a service or a node, oldest first. */
export function past(key) {
  const found = series.get(key);
  if (!found) {
    return null;
  }
  const order = (values) => Array.from({ length: STEPS }, (_, i) => {
    const at = step - STEPS + 1 + i;
    return at > found.at || at <= found.at - STEPS ? NaN : values[((at % STEPS) + STEPS) % STEPS];
  });
  return { cores: order(found.cores), memory: order(found.memory) };
}

/** Returns what a task, a service or a node used last, or undefined where that is not known. */
export function current(key) {
  const found = series.get(key);
  return found && step - found.at <= 2
    ? { cores: found.cores[found.at % STEPS], memory: found.memory[found.at % STEPS] }
    : undefined;
}

async function ask(task) {
  if ((silent.get(task.node) ?? 0) > step) {
    return;
  }
  let stats;
  try {
    stats = await get(`containers/${task.container}/stats`, { stream: false, 'one-shot': true });
  } catch (error) {
    if (error.status === 404 && /runs (a stock )?Docker Engine/.test(error.message)) {
      silent.set(task.node, step + SILENT_STEPS);
    }
    return;
  }
  const time = Date.parse(stats.read);
  const total = stats.cpu_stats?.cpu_usage?.total_usage ?? 0;
  const before = last.get(task.id);
  const cache = stats.memory_stats?.stats?.inactive_file ?? stats.memory_stats?.stats?.total_inactive_file ?? 0;
  const memory = Math.max(0, (stats.memory_stats?.usage ?? 0) - cache);
  const cores = before && time > before.time ? Math.max(0, total - before.total) / 1e6 / (time - before.time) : NaN;
  last.set(task.id, { time, total, memory, cores });
}

const add = (sums, key, used) => {
  const sum = sums.get(key) ?? { cores: NaN, memory: 0 };
  if (!Number.isNaN(used.cores)) {
    sum.cores = (sum.cores || 0) + used.cores;
  }
  sum.memory += used.memory;
  sums.set(key, sum);
};

async function measure() {
  step = now();
  const running = [...cluster.tasks.values()].filter((task) => task.state === 'running' && task.container);
  const asked = running.length <= ASKED_MAX
    ? running
    : Array.from({ length: ASKED_MAX }, (_, i) => running[(turn + i) % running.length]);
  turn = running.length ? (turn + asked.length) % running.length : 0;
  const queue = [...asked];
  // A browser has six connections to a server, and others need some too.
  await Promise.all([0, 1].map(async () => {
    for (let task = queue.pop(); task; task = queue.pop()) {
      await ask(task);
    }
  }));
  const sums = new Map();
  const there = new Set(running.map((task) => task.id));
  last.forEach((_, id) => there.has(id) || last.delete(id));
  for (const task of running) {
    const used = last.get(task.id);
    if (used) {
      put(task.id, used.cores, used.memory);
      add(sums, task.node, used);
      add(sums, task.service, used);
    }
  }
  sums.forEach((sum, key) => put(key, sum.cores, sum.memory));
  changed();
}

export async function watchUsage() {
  for (let measured = 0; ; ) {
    if (cluster.live) {
      await measure();
      measured++;
    }
    // The first two are close together, as processors are told by the difference.
    await new Promise((resolve) => setTimeout(resolve, measured < 2 ? 1500 : STEP_MILLIS - (Date.now() % STEP_MILLIS)));
  }
}
