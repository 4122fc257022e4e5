// Measures tasks one by one with Docker's stats endpoint, for managers without /skep/usage.

import { get } from '../lib/api.js';
import { cluster } from './cluster.js';

/** With more tasks than this, they take turns. */
const REQUESTS_PER_ROUND = 40;

/** @type {Map<string, {time: number, cpuNanos: number, cores: number, memory: number}>} */
const readings = new Map();
let nextTask = 0;

/** @param {import('./cluster.js').Task} task */
async function read(task) {
  // A container on a node that the manager cannot reach has no reading.
  const stats = await get(`containers/${task.containerId}/stats`, { stream: false, 'one-shot': true }).catch(() => null);
  if (stats) {
    const previous = readings.get(task.id);
    const time = Date.parse(stats.read);
    const cpuNanos = stats.cpu_stats?.cpu_usage?.total_usage ?? 0;
    const cache = stats.memory_stats?.stats?.inactive_file ?? stats.memory_stats?.stats?.total_inactive_file ?? 0;
    const cores = previous && time > previous.time ? Math.max(0, cpuNanos - previous.cpuNanos) / 1e6 / (time - previous.time) : NaN;
    readings.set(task.id, { time, cpuNanos, cores, memory: Math.max(0, (stats.memory_stats?.usage ?? 0) - cache) });
  }
}

/** @returns {Promise<Api.Usage>} */
export async function measureContainers() {
  const running = [...cluster.tasks.values()].filter((task) => task.state === 'running' && task.containerId);
  for (let i = 0; i < Math.min(running.length, REQUESTS_PER_ROUND); i++) {
    await read(running[nextTask++ % running.length]);
  }
  readings.forEach((_, id) => cluster.tasks.get(id)?.state === 'running' || readings.delete(id));
  const tasks = running.flatMap(({ id, serviceId }) => {
    const reading = readings.get(id);
    return reading && !Number.isNaN(reading.cores) ? [{ ID: id, ServiceID: serviceId, CPU: reading.cores, MemoryBytes: reading.memory }] : [];
  });
  const services = [...Map.groupBy(tasks, (task) => task.ServiceID)].map(([ID, members]) => ({
    ID,
    Tasks: members.length,
    CPU: members.reduce((sum, task) => sum + task.CPU, 0),
    MemoryBytes: members.reduce((sum, task) => sum + task.MemoryBytes, 0),
  }));
  return { Nodes: [], Services: services, Tasks: tasks };
}
