// The availability of apps in the last 30 days, and their incidents.

import { h } from '../lib/dom.js';
import { formatDateTime, formatDuration, formatNumber, plural } from '../lib/format.js';
import { poll } from '../lib/query.js';
import { healthStatus, stateStatus } from '../state/states.js';
import { badge, card, link, quiet, whenLoaded } from './components.js';
import { table } from './table.js';

/** @typedef {Api.Item<Api.Get<'availability'>['Apps']>} App */
/** @typedef {App['History']} History */

const MAX_AGE_MILLIS = 10_000;
const PERIODS_SHOWN = 5;

/** @param {string} [name] adds the periods of that app */
export const availability = (name) => poll('skep/availability', { name }, MAX_AGE_MILLIS);

/** @param {number} seconds */
const length = (seconds) => (seconds ? formatDuration(1000 * seconds) : '–');

/**
 * A bar for each day, for the eye only. Even a short incident gets a visible part.
 * @param {History} history
 */
const dayBars = ({ Days }) => h('span', { class: 'days', 'aria-hidden': 'true' }, Days.map((day) => h('span', {},
  Object.entries({ critical: day.FailingSeconds, neutral: day.UnobservedSeconds, busy: day.PlannedSeconds, unchecked: day.UncheckedSeconds, ok: day.AnsweringSeconds })
    .map(([tone, seconds]) => seconds > 0 && h('i', { class: tone, style: { flex: String(seconds) } })))));

/** @param {History} history */
const percent = ({ Percent }) => typeof Percent === 'number' && `${Percent.toFixed(2)}%`;

/** @param {App[]} apps */
export const availabilityTable = (apps) => table({
  label: 'Availability',
  rows: apps.map((app) => ({ app, history: app.History })),
  key: ({ app }) => `${app.Kind} ${app.Name}`,
  whenEmpty: 'There are no apps yet.',
  columns: [
    { title: 'App', sortKey: ({ app }) => app.Name, cell: ({ app }) => [link(app.Name, 'availability', app.Name), h('small', {}, app.Kind)] },
    { title: 'Now', sortKey: ({ app }) => healthStatus(app).label, cell: ({ app }) => badge(healthStatus(app)) },
    { title: '30 days', cell: ({ history }) => dayBars(history) },
    { title: 'Answered', style: 'number', sortKey: ({ history }) => history.Percent ?? -1, cell: ({ history }) => percent(history) || '–' },
    { title: 'Incidents', style: 'number', sortKey: ({ history }) => history.Incidents, cell: ({ history }) => formatNumber(history.Incidents) },
    { title: 'Failing', style: 'number', cell: ({ history }) => length(history.Totals.FailingSeconds) },
    { title: 'Not checked', style: 'number', cell: ({ history }) => length(history.Totals.UncheckedSeconds) },
    { title: 'Planned', style: 'number', cell: ({ history }) => length(history.Totals.PlannedSeconds) },
    { title: 'Unobserved', style: 'number', cell: ({ history }) => length(history.Totals.UnobservedSeconds) },
  ],
});

/**
 * @param {App} app
 * @param {number} [pageSize]
 */
const periodsTable = (app, pageSize) => table({
  label: `History of the ${app.Kind}`,
  rows: app.History.Periods ?? [],
  key: (period) => period.Start,
  pageSize,
  whenEmpty: `No interruption since ${formatDateTime(app.Start)}.`,
  columns: [
    { title: 'Start', style: 'nowrap', cell: (period) => formatDateTime(period.Start) },
    { title: 'Duration', style: 'number', cell: (period) => formatDuration(Date.parse(period.End) - Date.parse(period.Start)) },
    { title: 'State', cell: ({ State }) => (State ? badge(stateStatus({ State })) : '–') },
    { title: 'Cause', cell: (period) => period.Cause },
  ],
});

/** @param {App} app */
export const periodsCard = (app) => card(`History of ${app.Kind} ${app.Name}`, periodsTable(app));

/** @param {History} history */
const summary = (history) => h('div', { class: 'body actions' }, dayBars(history), percent(history) && h('b', {}, percent(history)),
  quiet(`${plural(history.Incidents, 'incident')} in 30 days`, history.Totals.UncheckedSeconds > 0 && `; not checked for ${length(history.Totals.UncheckedSeconds)}`));

/**
 * The last 30 days of one app, with its latest interruptions.
 * @param {string} kind
 * @param {string} name
 */
export const availabilityCard = (kind, name) => card('Availability', whenLoaded(availability(name), ({ Apps }) =>
  Apps.filter((app) => app.Kind === kind && app.Name === name).map((app) => [summary(app.History), periodsTable(app, PERIODS_SHOWN)])));
