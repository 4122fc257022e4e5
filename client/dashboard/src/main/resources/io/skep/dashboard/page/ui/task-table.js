// The table of tasks.

import { h } from '../lib/dom.js';
import { shortImage } from '../lib/format.js';
import { nodeName, taskName, taskStatus, urgency } from '../state/model.js';
import { badge, link, relativeTime } from './components.js';
import { usageColumns } from './service-table.js';
import { table } from './table.js';

/** @typedef {import('../state/cluster.js').Task} Task */

/**
 * @param {Task[]} tasks in their default order
 * @param {{history?: boolean, showNode?: boolean}} [options] past tasks show their image in place of their usage
 */
export const taskTable = (tasks, { history = false, showNode = true } = {}) => table({
  label: history ? 'Task history' : 'Tasks',
  rows: tasks,
  key: (task) => task.id,
  pageSize: history ? 10 : 50,
  whenEmpty: 'No tasks.',
  columns: [
    {
      title: 'Task',
      cell: (task) => [link(taskName(task), 'task', task.id), task.error && h('small', { class: 'error' }, task.error)],
      sortKey: taskName,
    },
    { title: 'State', cell: (task) => badge(taskStatus(task)), sortKey: (task) => urgency(taskStatus(task)) },
    showNode && {
      title: 'Node',
      cell: (task) => task.nodeId && link(nodeName(task.nodeId), 'node', task.nodeId),
      sortKey: (task) => nodeName(task.nodeId),
    },
    history && { title: 'Image', cell: (task) => shortImage(task.image) },
    ...(history ? [] : usageColumns((/** @type {Task} */ task) => task.id)),
    { title: 'Since', style: 'number', cell: (task) => relativeTime(task.changedAt), sortKey: (task) => task.changedAt },
  ],
});
