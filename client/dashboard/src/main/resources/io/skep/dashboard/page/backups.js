// Failed and overdue backups, for the summary line. They are node conditions, which have no events, so they are polled.

import { get } from './api.js';
import { changed, cluster } from './cluster.js';
import { h } from './dom.js';
import { count } from './words.js';

const POLL_MILLIS = 30_000;
let problems = [];
let ownNode = '';

async function poll() {
  // Docker managers and older versions of Skep have no such endpoint.
  const conditions = await get('skep/conditions').then((answer) => answer.Conditions ?? [], () => []);
  const found = conditions.filter((condition) => condition.Type === 'backup' || condition.Type === 'local_backup');
  if (JSON.stringify(found) !== JSON.stringify(problems)) {
    ownNode = await get('info').then((info) => info.Swarm?.NodeID, () => ownNode);
    problems = found;
    changed();
  }
}

export function watchBackups() {
  poll();
  setInterval(() => document.hidden || poll(), POLL_MILLIS);
}

/** A condition without a node belongs to the manager that the page talks to. */
const nodeOf = (problem) => [...cluster.nodes.values()]
  .find((node) => (problem.Node ? (node.Spec.Name || node.Description?.Hostname) === problem.Node : node.ID === ownNode))?.ID;

export const hasBackupTrouble = (nodeId) => problems.some((problem) => nodeOf(problem) === nodeId);

/** Returns a link to the node that explains the first problem, or nothing. */
export function backupTrouble() {
  if (problems.length === 0) {
    return [];
  }
  const title = problems.map((problem) => problem.Message).join('\n');
  return [' · ', h('a', { href: `#/node/${nodeOf(problems[0])}`, title }, `${count(problems.length, 'backup')} failed or overdue`)];
}
