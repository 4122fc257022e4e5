// The recent history of the cluster: the manager's events, and the state changes of tasks, which it does not keep.

/** Per source, so that a large deployment's tasks do not displace the other events. */
const ENTRIES_MAX = 1000;
const TASK_STATES = new Set(['running', 'complete', 'shutdown', 'failed', 'rejected', 'orphaned']);

/** @typedef {{key: string, time: number, event?: Api.Event, task?: import('./cluster.js').Task}} TimelineEntry */

/** @type {Map<string, TimelineEntry>} */
const entries = new Map();
/** @type {TimelineEntry[] | null} */
let sorted = null;

/** @param {TimelineEntry} entry */
function record(entry) {
  entries.set(entry.key, entry);
  sorted = null;
  if (entries.size > 4 * ENTRIES_MAX) {
    timeline();
  }
}

/** @param {Api.Event} event */
export function recordEvent(event) {
  // Nodes also report changes that have no attribute, such as a renewed certificate.
  const routine = event.Type === 'node' && event.Action === 'update' && Object.keys(event.Actor.Attributes ?? {}).length <= 1;
  if (!routine && event.scope === 'swarm') {
    record({ key: JSON.stringify(event), time: event.timeNano / 1e6, event });
  }
}

/** @param {import('./cluster.js').Task} task */
export function recordTask(task) {
  if (TASK_STATES.has(task.state)) {
    record({ key: `${task.id} ${task.state}`, time: task.changedAt, task });
  }
}

/** Returns the entries, newest first, and drops those beyond the limit. */
export function timeline() {
  if (!sorted) {
    const counts = { task: 0, event: 0 };
    sorted = [...entries.values()].sort((a, b) => b.time - a.time).filter((entry) => ++counts[entry.task ? 'task' : 'event'] <= ENTRIES_MAX);
    entries.clear();
    sorted.forEach((entry) => entries.set(entry.key, entry));
  }
  return sorted;
}
