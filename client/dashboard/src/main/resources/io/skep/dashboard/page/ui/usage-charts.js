// Charts of the CPU and memory usage since the dashboard was opened, for at most an hour.

import { h } from '../lib/dom.js';
import { formatBytes, formatCores } from '../lib/format.js';
import { STEP_MILLIS, usageHistory } from '../state/usage.js';
import { card, quiet } from './components.js';

const HEIGHT = 100;
const STEPS_MIN = 8;

/** An idle container's noise should not fill the chart. */
const CORES_SCALE_MIN = 0.1;

/**
 * Returns the points of each run of consecutive samples, as SVG coordinates.
 * @param {number[]} values
 * @param {number} scale
 */
function segments(values, scale) {
  /** @type {{from: number, to: number, points: string}[]} */
  const result = [];
  values.forEach((value, x) => {
    if (!Number.isNaN(value)) {
      const y = (HEIGHT - 1 - (value / scale) * (HEIGHT - 2)).toFixed(1);
      const last = result.at(-1);
      if (last?.to === x) {
        Object.assign(last, { to: x + 1, points: `${last.points} ${x + 1},${y}` });
      } else {
        result.push({ from: x, to: x + 1, points: `${x},${y} ${x + 1},${y}` });
      }
    }
  });
  return result;
}

/**
 * @param {string} name
 * @param {number[]} values
 * @param {number} scaleMin
 * @param {(value: number) => string} format
 */
function chart(name, values, scaleMin, format) {
  const known = values.filter((value) => !Number.isNaN(value));
  const peak = Math.max(0, ...known);
  const latest = known.at(-1) ?? 0;
  const runs = segments(values, Math.max(scaleMin, 1.2 * peak));
  return h('figure', { class: 'chart' },
    h('figcaption', {}, quiet(name), h('b', {}, format(latest)), quiet(`peak ${format(peak)}`)),
    h('svg', { viewBox: `0 0 ${values.length} ${HEIGHT}`, preserveAspectRatio: 'none', 'aria-hidden': 'true' },
      h('path', { class: 'area', d: runs.map(({ from, to, points }) => `M${from},${HEIGHT} ${points} ${to},${HEIGHT}z`).join('') }),
      h('path', { class: 'line', d: runs.map(({ points }) => `M${points}`).join('') })));
}

/**
 * @param {string} id of a node, service or task
 * @param {{cpu?: number, memory?: number}} [capacity] the top of the charts
 */
export function usageCard(id, capacity = {}) {
  const history = usageHistory(id);
  const first = history?.memory.findIndex((value) => !Number.isNaN(value)) ?? -1;
  if (!history || first < 0) {
    return null;
  }
  const steps = Math.max(STEPS_MIN, history.memory.length - first);
  return card({ title: 'Usage', aside: quiet(`last ${Math.round((steps * STEP_MILLIS) / 60_000)} min`) },
    h('div', { class: 'charts' },
      chart('CPU', [...history.cpu.slice(-steps)], capacity.cpu || CORES_SCALE_MIN, formatCores),
      chart('Memory', [...history.memory.slice(-steps)], capacity.memory || 1, formatBytes)));
}
