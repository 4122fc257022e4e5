// The runs of a job, and the action that starts one.

import { post } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { formatDuration } from '../lib/format.js';
import { badge, code, quiet } from './components.js';

/** @type {Record<string, import('../state/model.js').Tone>} */
const TONES = { running: 'busy', succeeded: 'ok', failed: 'critical', 'timed out': 'critical' };

/**
 * @param {Api.JobRun | undefined} run
 * @returns {import('../state/model.js').Status}
 */
export const runStatus = (run) => ({ label: run?.State ?? 'no runs', tone: TONES[run?.State ?? ''] ?? 'neutral' });

/** @param {Api.JobRun | undefined} run */
export const runBadge = (run) => badge(runStatus(run));

/** @param {Api.JobRun} run */
export const runDuration = ({ StartedAt, FinishedAt }) => formatDuration((FinishedAt ? Date.parse(FinishedAt) : Date.now()) - Date.parse(StartedAt));

/** @param {Api.Job} job */
export const scheduleText = ({ Schedule, TimeZone }) => (Schedule ? [code(Schedule), ' ', quiet(TimeZone)] : quiet('none'));

/**
 * @param {Api.Job} job
 * @returns {import('./action-dialog.js').Action}
 */
export const runNow = (job) => ({
  label: 'Run',
  subject: job.Name,
  permission: `service update ${job.ID}`,
  unavailable: job.Runs[0]?.State === 'running' && 'A run is in progress.',
  preview: () => h('p', {}, `Starts a run now.${job.Schedule && ' The schedule does not change.'}`),
  command: () => `skep job run ${job.Name}`,
  run: async () => `Started run ${(await post(`skep/jobs/${job.ID}/run`, {})).Number} of ${job.Name}.`,
});
