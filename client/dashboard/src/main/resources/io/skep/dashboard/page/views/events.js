// The event timeline, by day.

import { h, inputValue } from '../lib/dom.js';
import { formatClock, formatNumber } from '../lib/format.js';
import { redraw } from '../lib/redraw.js';
import { timeline } from '../state/timeline.js';
import { card, empty, pageHeader, search } from '../ui/components.js';
import { describeEntry, eventList } from '../ui/event-list.js';

const PAGE_SIZE = 100;

/** @type {Record<string, (description: import('../ui/event-list.js').Description) => boolean>} */
const FILTERS = {
  'All events': () => true,
  Problems: ({ tone }) => tone === 'critical' || tone === 'warning',
  Nodes: ({ kind }) => kind === 'node',
  Services: ({ kind }) => kind === 'service',
  Tasks: ({ kind }) => kind === 'task',
  Resources: ({ kind }) => ['network', 'secret', 'config'].includes(kind),
};

let filter = 'All events';
let limit = PAGE_SIZE;

/** @param {Event} event */
function chooseFilter(event) {
  filter = inputValue(event);
  redraw();
}

function showMore() {
  limit *= 2;
  redraw();
}

export default function events() {
  const { field, matches } = search('Search events');
  const found = timeline().map(describeEntry).filter((entry) => FILTERS[filter](entry) && matches(entry.name, entry.text));
  const days = Map.groupBy(found.slice(0, limit), ({ time }) => new Date(time).toDateString());
  return [
    pageHeader({
      title: 'Events',
      subtitle: "The manager's recent events, and everything since you opened the dashboard.",
      actions: h('div', { class: 'actions' },
        h('select', { 'aria-label': 'Kind of event', value: filter, onchange: chooseFilter }, Object.keys(FILTERS).map((name) => h('option', {}, name))),
        field),
    }),
    found.length === 0 && card('', empty('No events.')),
    [...days.values()].map((entries) =>
      card(new Date(entries[0].time).toLocaleDateString(undefined, { dateStyle: 'full' }), eventList(entries, formatClock))),
    found.length > limit && h('p', { class: 'more' }, `${formatNumber(limit)} of ${formatNumber(found.length)}`,
      h('button', { type: 'button', class: 'small', onclick: showMore }, 'Show more')),
  ];
}
