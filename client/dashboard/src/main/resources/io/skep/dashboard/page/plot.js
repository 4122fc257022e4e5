// The last hour of something as two lines: processors and memory.

import { h } from './dom.js';
import { STEPS, past } from './usage.js';
import { bytes, cores } from './words.js';

const HEIGHT = 44;
const STEPS_MIN = 20;
const STEPS_A_MINUTE = 4;

/** A line with gaps where nothing was measured. */
function path(values, most) {
  let text = '';
  let draws = false;
  values.forEach((value, at) => {
    if (Number.isNaN(value)) {
      draws = false;
    } else {
      const y = (HEIGHT - 1 - (value / most) * (HEIGHT - 3)).toFixed(1);
      text += draws ? `L${at} ${y}` : `M${at} ${y}h.01`;
      draws = true;
    }
  });
  return text;
}

function plot(name, values, write) {
  const known = values.filter((value) => !Number.isNaN(value));
  if (!known.length) {
    return null;
  }
  const most = Math.max(...known);
  const now = known.at(-1);
  return h('figure', { key: name, class: 'plot' },
    h('figcaption', {}, name, h('b', {}, write(now)), h('span', { class: 'quiet' }, `peak ${write(most)}`)),
    h('svg', {
      viewBox: `0 0 ${values.length - 1} ${HEIGHT}`, preserveAspectRatio: 'none', role: 'img',
      'aria-label': `${name} in the last hour: now ${write(now)}, peak ${write(most)}`,
    }, h('path', { d: path(values, most || 1) })));
}

/** Returns the plots of a task, a service or a node, from when it was first measured, at most an hour ago. */
export function plots(key) {
  const values = past(key);
  if (!values) {
    return null;
  }
  const steps = Math.max(STEPS_MIN, STEPS - values.memory.findIndex((value) => !Number.isNaN(value)));
  const minutes = Math.round(steps / STEPS_A_MINUTE);
  return h('section', { key: 'plots', class: 'plots', 'aria-label': 'Resource usage in the last hour' },
    plot('CPU', values.cores.slice(-steps), (value) => `${cores(value)} cores`),
    plot('Memory', values.memory.slice(-steps), bytes),
    h('p', { class: 'quiet axis', 'aria-hidden': 'true' }, h('span', {}, `${minutes} min ago`), h('span', {}, 'now')));
}
