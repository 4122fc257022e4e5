// One job and its runs.

import { h } from '../lib/dom.js';
import { formatDuration, plural, shortImage } from '../lib/format.js';
import { poll } from '../lib/query.js';
import { cluster } from '../state/cluster.js';
import { nodeName } from '../state/model.js';
import { actionBar } from '../ui/action-dialog.js';
import { card, code, columns, joined, link, notFound, pageHeader, properties, relativeTime, whenLoaded } from '../ui/components.js';
import { diagnosis } from '../ui/diagnosis.js';
import { runBadge, runDuration, runNow, runStatus, scheduleText } from '../ui/job-runs.js';
import { table } from '../ui/table.js';

const PARENT = ['All jobs', 'jobs'];
const TASKS_SHOWN = 5;

/** @param {Api.JobRun} run */
const logLinks = ({ Tasks = [] }) => [
  joined(Tasks.slice(0, TASKS_SHOWN).map((task) => link(nodeName(task.NodeID ?? '') || task.State, 'task', task.ID, 'logs'))),
  Tasks.length > TASKS_SHOWN && ` and ${Tasks.length - TASKS_SHOWN} more`,
];

/** @param {Api.JobRun[]} runs */
const runTable = (runs) => table({
  label: 'Runs',
  rows: runs,
  key: (run) => String(run.Number),
  whenEmpty: 'This job has not run yet.',
  columns: [
    {
      title: 'Run',
      cell: (run) => [
        `Run ${run.Number}`,
        run.Error && h('small', { class: 'error' }, run.Error),
        run.Skipped ? h('small', {}, `${plural(run.Skipped, 'scheduled run')} skipped meanwhile`) : null,
      ],
    },
    { title: 'State', cell: runBadge },
    { title: 'Trigger', style: 'nowrap', cell: (run) => run.Trigger },
    { title: 'Logs', cell: logLinks },
    { title: 'Started', style: 'number', cell: (run) => relativeTime(run.StartedAt) },
    { title: 'Duration', style: 'number', cell: runDuration },
  ],
});

/** @param {import('../lib/route.js').Route} route */
export default function jobPage({ id }) {
  const service = cluster.services.get(id);
  if (!service) {
    return notFound('job', PARENT);
  }
  const result = poll(`skep/jobs/${id}`, {}, 2000);
  const lastRun = result.data?.Runs[0];
  return [
    pageHeader({
      title: service.Spec.Name,
      parent: PARENT,
      status: result.data && runStatus(lastRun),
      actions: result.data && actionBar([runNow(result.data)]),
    }),
    runStatus(lastRun).tone === 'critical' && diagnosis('service', id, lastRun?.Tasks?.flatMap((task) => cluster.tasks.get(task.ID) ?? [])),
    whenLoaded(result, (job) => columns([card('Runs', runTable(job.Runs))], [
      card({ title: 'Details', aside: link('All settings', 'service', id) }, properties([
        ['Schedule', scheduleText(job)],
        ['Next run', job.Suspended ? 'suspended, because it has 0 replicas' : job.Queued ? 'when the current run ends' : relativeTime(job.NextRunAt)],
        ['Overlap', job.Schedule && job.Overlap],
        ['Timeout', job.TimeoutSeconds ? formatDuration(1000 * job.TimeoutSeconds) : ''],
        ['Mode', job.Mode],
        ['Image', code(shortImage(service.Spec.TaskTemplate.ContainerSpec?.Image))],
        ['Stack', job.Stack && link(job.Stack, 'stack', job.Stack)],
      ])),
    ])),
  ];
}
