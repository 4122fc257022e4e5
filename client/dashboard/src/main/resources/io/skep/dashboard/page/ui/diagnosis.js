// The explanation of skep why, beside the last log lines of the task that failed.

import { isUnsupported } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { capitalize, plural } from '../lib/format.js';
import { streamLogs } from '../lib/log-stream.js';
import { poll, query } from '../lib/query.js';
import { hasFailed, newestFirst, taskName } from '../state/model.js';
import { card, empty, link, properties, relativeTime, whenLoaded } from './components.js';
import { hintList } from './findings-list.js';
import { logText } from './log-text.js';

/** @typedef {import('../state/cluster.js').Task} Task */

const LOG_LINES = 20;
const LOG_TIMEOUT_MILLIS = 15_000;

/**
 * Objects that the user may not see are only counted.
 * @param {string[] | undefined} names
 * @param {number | undefined} more
 */
function nameList(names = [], more = 0) {
  if (names.length === 0) {
    return more > 0 ? plural(more, 'node') : '';
  }
  return names.join(', ') + (more > 0 ? ` and ${more} more` : '');
}

/** @param {Api.Explanation} explanation */
const explanationText = ({ Summary, Findings = [] }) => h('div', { class: 'body prose' },
  h('p', {}, capitalize(Summary)),
  Findings.map((finding) => h('div', { class: 'cause' },
    h('p', {}, h('b', {}, nameList(finding.Subjects, finding.More)), ` ${finding.Text}`),
    Boolean(finding.Nodes?.length) && properties((finding.Nodes ?? []).map((group) => [nameList(group.Names, group.More), group.Reasons?.join('; ')])),
    hintList(finding.Hints))));

/** @param {Task} task */
async function readLastLines(task) {
  /** @type {import('../lib/log-stream.js').LogLine[]} */
  const lines = [];
  const signal = AbortSignal.timeout(LOG_TIMEOUT_MILLIS);
  await streamLogs('task', task.id, { tail: LOG_LINES, follow: false }, signal, (line) => lines.push(line)).catch((error) => {
    throw signal.aborted ? new Error('The node of the task did not send its logs in time.') : error;
  });
  return { task, lines };
}

/**
 * @param {string} ownerId keeps the previous task's lines on screen while a crash loop replaces it
 * @param {Task} failed
 */
function lastLogLines(ownerId, failed) {
  const result = query(`last logs ${ownerId}`, () => readLastLines(failed), 30_000, failed.id);
  const task = result.data?.task ?? failed;
  return card({ title: `Last logs of ${taskName(task)}`, aside: link(['failed ', relativeTime(task.changedAt)], 'task', task.id, 'logs') },
    whenLoaded(result, ({ lines }) => (lines.length === 0
      ? empty('The task wrote no logs.')
      : h('div', { class: 'log' }, lines.map((line) => h('p', { class: line.stream }, logText(line.text)))))));
}

/** @param {string} id a service or task that has failed */
function firstFailure(id) {
  const [first, last] = poll(`skep/failures/${encodeURIComponent(id.replace('/', ':'))}`, {}, 30_000).data?.Failures ?? [];
  return last && card({ title: `First failure of ${first.Name}`, aside: link([`${first.Reason}, `, relativeTime(Date.parse(first.Time))], 'logs', first.TaskID) },
    first.Lines.length === 0
      ? empty('The task wrote no logs.')
      : h('div', { class: 'log' }, first.Lines.map((line) => h('p', {}, logText(line.trimEnd())))));
}

/**
 * @param {'service' | 'task' | 'node' | 'project'} type
 * @param {string} id
 * @param {Task[]} [tasks] the newest failed one of these contributes its logs
 */
export function diagnosis(type, id, tasks = []) {
  const result = poll(`skep/why/${encodeURIComponent(id)}`, { type }, 3000);
  const [failed] = newestFirst(tasks.filter((task) => hasFailed(task) && task.containerId));
  return h('div', { class: 'pair' },
    !isUnsupported(result.error) && card('Diagnosis', whenLoaded(result, explanationText)),
    failed && lastLogLines(id, failed),
    failed && type !== 'node' && firstFailure(id));
}
