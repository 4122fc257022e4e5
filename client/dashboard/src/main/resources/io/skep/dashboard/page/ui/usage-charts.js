// Charts of the history that the nodes keep, and of the live usage since the dashboard was opened.

import { h, inputValue } from '../lib/dom.js';
import { capitalize, formatBytes, formatCores, formatDuration } from '../lib/format.js';
import { poll } from '../lib/query.js';
import { redraw } from '../lib/redraw.js';
import { STEP_MILLIS, usageHistory } from '../state/usage.js';
import { card, empty, quiet, whenLoaded } from './components.js';

/** @typedef {import('../lib/dom.js').Child} Child */
/** @typedef {{kind: string, name?: string}} Subject without a name, all of that kind */
/** @typedef {Api.Item<History['Series']>} Series */
/** @typedef {Api.Get<'usage/history'>} History */
/** @typedef {{cpu?: number, memory?: number, disk?: number}} Capacity the top of the charts */
/**
 * @typedef {object} Chart
 * @property {string} metric
 * @property {string} [label]
 * @property {(value: number) => string} format
 * @property {number} [scaleMin] the top of the scale, while no value exceeds it
 * @property {boolean} [total] the values are counts, so the caption has their sum instead of the last one
 */

const HEIGHT = 100;
const STEPS_MIN = 8;
/** An idle container's noise should not fill the chart. */
const CORES_SCALE_MIN = 0.1;
const BYTES_SCALE_MIN = 2 ** 20;
const HISTORY_MAX_AGE_MILLIS = 60_000;
const RANGES = { live: 'Live', '1h': 'Last hour', '24h': 'Last 24 hours', '7d': 'Last 7 days', '30d': 'Last 30 days' };
const TIMES = new Intl.DateTimeFormat(undefined, { month: 'short', day: 'numeric', hour: 'numeric', minute: '2-digit' });
const CLOCK = new Intl.DateTimeFormat(undefined, { hour: 'numeric', minute: '2-digit' });
const DATES = new Intl.DateTimeFormat(undefined, { month: 'short', day: 'numeric' });
const DATES_FROM_MILLIS = 2 * 24 * 3_600_000;

let chosenRange = '';
/** @type {number | undefined} the pointer's position in a chart, from 0 to 1 */
let pointer;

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
 * Returns the top of a chart's scale: a round number whose half is round too.
 * @param {Chart} options
 * @param {number} peak
 */
function scaleTop({ format, scaleMin }, peak) {
  const least = scaleMin || 2;
  if (peak <= least) {
    return least;
  }
  if (format === formatBytes) {
    return 2 ** Math.ceil(Math.log2(peak));
  }
  const step = 2 * 10 ** Math.floor(Math.log10(peak));
  return step * Math.ceil(peak / step);
}

/** @param {PointerEvent} event */
function trackPointer({ type, clientX, currentTarget }) {
  const { left, width } = /** @type {Element} */ (currentTarget).getBoundingClientRect();
  pointer = type === 'pointerleave' ? undefined : Math.max(0, (clientX - left) / width);
  redraw();
}

/**
 * @param {Chart} options
 * @param {number[]} values NaN where there is no sample
 * @param {number} startMillis
 * @param {number} stepMillis
 */
function chart(options, values, startMillis, stepMillis) {
  const { metric, label = metric, format, total } = options;
  const known = values.filter((value) => !Number.isNaN(value));
  const peak = Math.max(0, ...known);
  const summary = total ? known.reduce((sum, value) => sum + value, 0) : known.at(-1) ?? NaN;
  const step = pointer === undefined ? undefined : Math.min(values.length - 1, Math.floor(pointer * values.length));
  const shown = step === undefined ? summary : values[step];
  const top = scaleTop(options, peak);
  const runs = segments(values, top);
  const spanMillis = values.length * stepMillis;
  const ticks = [0, 0.5].map((share) => (spanMillis < DATES_FROM_MILLIS ? CLOCK : DATES).format(startMillis + share * spanMillis));
  const peakText = format(peak) !== format(0) && `peak ${format(peak)}${total ? ` in ${formatDuration(stepMillis)}` : ''}`;
  return h('figure', { class: 'chart' },
    h('figcaption', {}, quiet(label), h('b', {}, Number.isNaN(shown) ? 'no data' : format(shown)),
      quiet(step === undefined ? peakText : TIMES.format(startMillis + step * stepMillis))),
    h('div', { class: 'scale', 'aria-hidden': 'true' }, [format(top), format(top / 2), '0'].map((text) => h('span', {}, text))),
    h('svg', { viewBox: `0 0 ${values.length} ${HEIGHT}`, preserveAspectRatio: 'none', 'aria-hidden': 'true', onpointermove: trackPointer, onpointerleave: trackPointer },
      h('path', { class: 'grid', d: `${[1, HEIGHT / 2, HEIGHT - 1].map((y) => `M0,${y}H${values.length}`).join('')}M${values.length / 2},0V${HEIGHT}` }),
      h('path', { class: 'area', d: runs.map(({ from, to, points }) => `M${from},${HEIGHT} ${points} ${to},${HEIGHT}z`).join('') }),
      h('path', { class: 'line', d: runs.map(({ points }) => `M${points}`).join('') }),
      step !== undefined && h('path', { class: 'line', d: `M${step + 0.5},0V${HEIGHT}` })),
    h('div', { class: 'axis' }, [...ticks, 'now'].map((text) => h('span', {}, text))));
}

/**
 * @param {Series[]} series
 * @param {string} metric
 */
function addUp(series, metric) {
  return Object.values(series[0].Metrics)[0].map((_, step) => {
    const known = series.flatMap(({ Metrics }) => Metrics[metric]?.[step] ?? []);
    return known.length > 0 ? known.reduce((sum, value) => sum + value) : NaN;
  });
}

/**
 * @param {History} history
 * @param {Chart[]} charts
 */
const historyCharts = ({ Start, StepSeconds, Series, Warnings }, charts) => [
  Series.length > 0
    ? h('div', { class: 'charts' }, charts.map((each) => chart(each, addUp(Series, each.metric), Date.parse(Start), 1000 * StepSeconds)))
    : empty('Nothing was recorded in this time. Nodes take a sample every minute.'),
  Warnings.length > 0 && h('p', { class: 'body quiet' }, Warnings.map((warning) => `${capitalize(warning)}. `)),
];

/**
 * @param {Subject & {range: string, daily?: boolean}} parameters
 * @returns {import('../lib/query.js').Result<History>}
 */
export const recordedUsage = (parameters) => poll('skep/usage/history', parameters, HISTORY_MAX_AGE_MILLIS);

/**
 * A card with charts of the nodes' history, and a choice of range.
 * @param {string} title
 * @param {Subject} subject
 * @param {Chart[]} charts
 * @param {{live?: Child, range?: string}} [options] the content of the range Live, and the range until one is chosen
 */
export function historyCard(title, subject, charts, { live, range: initial = '1h' } = {}) {
  const recordedRange = chosenRange === 'live' ? initial : chosenRange || initial;
  const history = recordedUsage({ ...subject, range: recordedRange });
  // New services and Docker Engines have no history.
  const isLive = live && (chosenRange ? chosenRange === 'live' : history.error || history.data?.Series.length === 0);
  const onchange = (/** @type {Event} */ event) => {
    chosenRange = inputValue(event);
    redraw();
  };
  const select = h('select', { 'aria-label': 'Time range', value: isLive ? 'live' : recordedRange, onchange },
    Object.entries(RANGES).map(([value, label]) => (live || value !== 'live') && h('option', { value }, label)));
  return card({ title, aside: select }, isLive ? live : whenLoaded(history, (data) => historyCharts(data, charts)));
}

/**
 * @param {Capacity} capacity
 * @returns {Chart[]}
 */
export const usageCharts = ({ cpu, memory, disk }) => [
  { metric: 'CPU', format: formatCores, scaleMin: cpu || CORES_SCALE_MIN },
  { metric: 'MemoryBytes', label: 'Memory', format: formatBytes, scaleMin: memory || BYTES_SCALE_MIN },
  { metric: 'DiskBytes', label: 'Disk', format: formatBytes, scaleMin: disk || BYTES_SCALE_MIN },
];

/**
 * @param {string} id
 * @param {Chart[]} charts
 */
function liveCharts(id, charts) {
  const history = usageHistory(id);
  const first = history?.memory.findIndex((value) => !Number.isNaN(value)) ?? -1;
  if (!history || first < 0) {
    return null;
  }
  const steps = Math.max(STEPS_MIN, history.memory.length - first);
  return h('div', { class: 'charts' }, [history.cpu, history.memory].map((values, index) =>
    chart(charts[index], [...values.slice(-steps)], Date.now() - steps * STEP_MILLIS, STEP_MILLIS)));
}

/**
 * @param {string} id of a node, service or task
 * @param {Subject} [subject] absent for a task, which has only live charts
 * @param {Capacity} [capacity]
 */
export function usageCard(id, subject, capacity = {}) {
  const charts = usageCharts(capacity);
  const live = liveCharts(id, charts);
  return subject ? historyCard('Usage', subject, charts, { live }) : live && card('Usage', live);
}
