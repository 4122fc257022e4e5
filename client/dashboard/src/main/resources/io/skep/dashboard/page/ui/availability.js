// The availability of apps in the last 30 days, and their outages.

import { h } from '../lib/dom.js';
import { formatDateTime, formatDuration, formatNumber, plural } from '../lib/format.js';
import { poll } from '../lib/query.js';
import { badge, card, link, quiet, whenLoaded } from './components.js';
import { table } from './table.js';

/** @typedef {Api.Item<Api.Get<'availability'>['Apps']>} App */

const MAX_AGE_MILLIS = 10_000;
const PERIODS_SHOWN = 5;

/** @type {Partial<Record<App['State'], import('../state/model.js').Tone>>} */
const TONES = { up: 'ok', degraded: 'warning', mixed: 'warning', down: 'critical', planned: 'busy' };

/** @param {string} [name] adds the periods of that app */
export const availability = (name) => poll('skep/availability', { name }, MAX_AGE_MILLIS);

/** @param {App['State']} state */
export const availabilityStatus = (state) => ({ label: state, tone: TONES[state] ?? 'neutral' });

/** @param {App['State']} state */
const stateBadge = (state) => badge(availabilityStatus(state));

/** @param {number} seconds */
const length = (seconds) => (seconds ? formatDuration(1000 * seconds) : '–');

/**
 * A bar for each day, for the eye only. Even a short outage gets a visible part.
 * @param {App} app
 */
const dayBars = ({ Days }) => h('span', { class: 'days', 'aria-hidden': 'true' }, Days.map((day) => h('span', {},
  Object.entries({ critical: day.DownSeconds, neutral: day.UnobservedSeconds, busy: day.PlannedSeconds, ok: day.UpSeconds })
    .map(([tone, seconds]) => seconds > 0 && h('i', { class: tone, style: { flex: String(seconds) } })))));

/** @param {App[]} apps */
export const availabilityTable = (apps) => table({
  label: 'Availability',
  rows: apps,
  key: (app) => `${app.Kind} ${app.Name}`,
  whenEmpty: 'There are no apps yet.',
  columns: [
    { title: 'App', sortKey: (app) => app.Name, cell: (app) => link(app.Name, 'availability', app.Name) },
    { title: 'Kind', sortKey: (app) => app.Kind, cell: (app) => quiet(app.Kind) },
    { title: 'Now', sortKey: (app) => app.State, cell: (app) => stateBadge(app.State) },
    { title: '30 days', cell: dayBars },
    { title: 'Available', style: 'number', sortKey: (app) => app.Percent ?? -1, cell: ({ Percent }) => (typeof Percent === 'number' ? `${Percent.toFixed(2)}%` : '–') },
    { title: 'Outages', style: 'number', sortKey: (app) => app.Outages, cell: (app) => formatNumber(app.Outages) },
    { title: 'Down', style: 'number', cell: (app) => length(app.Totals.DownSeconds) },
    { title: 'Planned', style: 'number', cell: (app) => length(app.Totals.PlannedSeconds) },
    { title: 'Unobserved', style: 'number', cell: (app) => length(app.Totals.UnobservedSeconds) },
  ],
});

/**
 * @param {App} app
 * @param {number} [pageSize]
 */
const periodsTable = ({ Kind, Start, Periods = [] }, pageSize) => table({
  label: `Interruptions of the ${Kind}`,
  rows: Periods,
  key: (period) => period.Start,
  pageSize,
  whenEmpty: `No interruption since ${formatDateTime(Start)}.`,
  columns: [
    { title: 'Start', style: 'nowrap', cell: (period) => formatDateTime(period.Start) },
    { title: 'Duration', style: 'number', cell: (period) => formatDuration(Date.parse(period.End) - Date.parse(period.Start)) },
    { title: 'State', cell: (period) => stateBadge(period.State) },
    { title: 'Cause', cell: (period) => period.Cause },
  ],
});

/** @param {App} app */
export const periodsCard = (app) => card(`Interruptions of ${app.Kind} ${app.Name}`, periodsTable(app));

/**
 * The last 30 days of one app, with its latest interruptions.
 * @param {string} kind
 * @param {string} name
 */
export const availabilityCard = (kind, name) => card('Availability', whenLoaded(availability(name), ({ Apps }) =>
  Apps.filter((app) => app.Kind === kind && app.Name === name).map((app) => [
    h('div', { class: 'body actions' },
      dayBars(app), typeof app.Percent === 'number' && h('b', {}, `${app.Percent.toFixed(2)}%`), quiet(`${plural(app.Outages, 'outage')} in 30 days`)),
    periodsTable(app, PERIODS_SHOWN),
  ])));
