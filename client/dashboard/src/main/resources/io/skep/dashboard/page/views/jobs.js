// The table of jobs, with their schedules and last runs.

import { h } from '../lib/dom.js';
import { compareText } from '../lib/format.js';
import { poll } from '../lib/query.js';
import { urgency } from '../state/model.js';
import { actionButtons } from '../ui/action-dialog.js';
import { card, code, link, pageHeader, relativeTime, search, whenLoaded } from '../ui/components.js';
import { runBadge, runDuration, runNow, runStatus, scheduleText } from '../ui/job-runs.js';
import { table } from '../ui/table.js';

const RUNS_SHOWN = 10;

/** @param {Api.Job} job */
function history(job) {
  const runs = job.Runs.slice(0, RUNS_SHOWN).reverse();
  return runs.length > 0 && h('span', { class: 'run-history', role: 'img', 'aria-label': runs.map((run) => run.State).join(', ') },
    runs.map((run) => h('span', { class: runStatus(run).tone, title: `Run ${run.Number}: ${run.State}` }, h('i', { class: 'dot' }))));
}

export default function jobs() {
  const { field, matches, active } = search('Search jobs');
  const result = poll('skep/jobs', {}, 2000);
  return [
    pageHeader({ title: 'Jobs', actions: field }),
    card('', whenLoaded(result, ({ Jobs }) => table({
      label: 'Jobs',
      rows: Jobs.filter((job) => matches(job.Name)).sort((a, b) => compareText(a.Name, b.Name)),
      key: (job) => job.ID,
      whenEmpty: active ? 'No job matches your search.' : [
        'No jobs yet. A job is a service with the mode ', code('replicated-job'), '; the label ', code('io.skep.schedule'), ' makes it recur.',
      ],
      columns: [
        { title: 'Job', cell: (job) => link(job.Name, 'job', job.ID), sortKey: (job) => job.Name },
        { title: 'Schedule', cell: scheduleText },
        { title: 'Last run', cell: (job) => runBadge(job.Runs[0]), sortKey: (job) => urgency(runStatus(job.Runs[0])) },
        { title: 'History', cell: history },
        { title: 'Started', style: 'number', cell: (job) => relativeTime(job.Runs[0]?.StartedAt), sortKey: (job) => job.Runs[0]?.StartedAt ?? '' },
        { title: 'Duration', style: 'number', cell: (job) => job.Runs[0] && runDuration(job.Runs[0]) },
        { title: 'Next run', style: 'number', cell: (job) => (job.Suspended ? 'suspended' : relativeTime(job.NextRunAt)), sortKey: (job) => job.NextRunAt ?? '' },
        { title: 'Actions', style: 'buttons', cell: (job) => actionButtons([runNow(job)]) },
      ],
    }))),
  ];
}
