// CPU and memory usage of nodes, services and tasks: the latest sample, and one value per 15 seconds for the last hour.

import { get, isUnsupported } from '../lib/api.js';
import { errorMessage } from '../lib/format.js';
import { delay, redraw } from '../lib/redraw.js';
import { cluster } from './cluster.js';

export const STEP_MILLIS = 15_000;
const STEPS = 240;
const HISTORIES_MAX = 3000;
const SAMPLE_MILLIS = 5000;

/** @typedef {{cpu: number, memory: number}} Sample cores and bytes */

/** @type {Map<string, Api.NodeUsage>} */
let nodes = new Map();
/** @type {Map<string, Sample>} */
let samples = new Map();
/** @type {Map<string, {cpu: Float32Array, memory: Float32Array}>} oldest first; NaN where there is no sample */
const histories = new Map();
let lastStep = 0;
let missingReason = 'Measuring …';

/** @param {string} id of a node, service or task */
export const currentUsage = (id) => samples.get(id);

/** @param {string} id of a node, service or task */
export const usageHistory = (id) => histories.get(id);

/** @param {string} nodeId */
export const hostUsage = (nodeId) => nodes.get(nodeId)?.Host;

/**
 * Returns why a node has no host usage.
 * @param {string} nodeId
 */
export function missingUsageReason(nodeId) {
  const error = nodes.get(nodeId)?.Error;
  return error ? `This node ${error}.` : missingReason;
}

function appendToHistories() {
  const step = Math.floor(Date.now() / STEP_MILLIS);
  const elapsed = Math.max(0, Math.min(STEPS, step - lastStep));
  lastStep = step;
  for (const [id, history] of histories) {
    if (cluster.tasks.has(id) || cluster.services.has(id) || cluster.nodes.has(id)) {
      [history.cpu, history.memory].forEach((values) => values.copyWithin(0, elapsed).fill(NaN, STEPS - elapsed));
    } else {
      histories.delete(id);
    }
  }
  for (const [id, sample] of samples) {
    if (!histories.has(id) && (histories.size < HISTORIES_MAX || !cluster.tasks.has(id))) {
      histories.set(id, { cpu: new Float32Array(STEPS).fill(NaN), memory: new Float32Array(STEPS).fill(NaN) });
    }
    histories.get(id)?.cpu.fill(sample.cpu, -1);
    histories.get(id)?.memory.fill(sample.memory, -1);
  }
}

/** @returns {Promise<Api.Usage>} */
async function measure() {
  try {
    return await get('skep/usage', { tasks: true });
  } catch (error) {
    if (!isUnsupported(error)) {
      throw error;
    }
    missingReason = 'This manager reports no host usage.';
    return (await import('./container-stats.js')).measureContainers();
  }
}

async function sample() {
  const usage = await measure().catch((error) => {
    missingReason = errorMessage(error);
    return /** @type {Api.Usage} */ ({ Nodes: [], Services: [] });
  });
  nodes = new Map(usage.Nodes.map((node) => [node.ID, node]));
  samples = new Map();
  for (const { ID, Host } of usage.Nodes) {
    if (Host) {
      samples.set(ID, { cpu: Host.CPU, memory: Host.MemoryUsedBytes });
    }
  }
  for (const { ID, CPU, MemoryBytes } of [...usage.Services.filter((service) => service.Tasks > 0), ...(usage.Tasks ?? [])]) {
    samples.set(ID, { cpu: CPU, memory: MemoryBytes });
  }
  appendToHistories();
  redraw();
}

/** Samples forever; while the page is hidden, only as often as the history needs. */
export async function followUsage() {
  for (;;) {
    if (cluster.loaded) {
      await sample();
      await delay(document.hidden ? STEP_MILLIS - (Date.now() % STEP_MILLIS) : SAMPLE_MILLIS);
    } else {
      await delay(100);
    }
  }
}
