// The entry point: draws the view that the location names, and handles the global keys.

import { byId, h, render } from './lib/dom.js';
import { capitalize } from './lib/format.js';
import { dropUnusedQueries, query } from './lib/query.js';
import { onRedraw, redraw } from './lib/redraw.js';
import { currentRoute, navigate } from './lib/route.js';
import { cluster, followCluster } from './state/cluster.js';
import { followUsage } from './state/usage.js';
import { notFound, notice, pageHeader, whenLoaded } from './ui/components.js';
import { enableHighlighting, highlightService } from './ui/highlight.js';
import { sidebar } from './ui/shell.js';
import overview from './views/overview.js';

/** @typedef {import('./lib/route.js').Route} Route */
/** @typedef {(route: Route) => import('./lib/dom.js').Child} View */

/** Ages advance, and polled data is refreshed, at this interval. */
const TICK_MILLIS = 1000;

/**
 * The views other than the overview load on first use.
 * @type {Map<string, {section: string, load: () => Promise<{default: View}>}>}
 */
const VIEWS = new Map([
  ['findings', { section: 'overview', load: () => import('./views/findings.js') }],
  ['availability', { section: 'overview', load: () => import('./views/availability.js') }],
  ['nodes', { section: 'nodes', load: () => import('./views/nodes.js') }],
  ['node', { section: 'nodes', load: () => import('./views/node.js') }],
  ['services', { section: 'services', load: () => import('./views/services.js') }],
  ['service', { section: 'services', load: () => import('./views/service.js') }],
  ['usage', { section: 'services', load: () => import('./views/usage.js') }],
  ['task', { section: 'services', load: () => import('./views/task.js') }],
  ['stacks', { section: 'stacks', load: () => import('./views/stacks.js') }],
  ['stack', { section: 'stacks', load: () => import('./views/stack.js') }],
  ['deploy', { section: 'stacks', load: () => import('./views/deploy.js') }],
  ['logs', { section: 'stacks', load: () => import('./views/logs.js') }],
  ['jobs', { section: 'jobs', load: () => import('./views/jobs.js') }],
  ['job', { section: 'jobs', load: () => import('./views/job.js') }],
  ['volumes', { section: 'volumes', load: () => import('./views/volumes.js') }],
  ['volume', { section: 'volumes', load: () => import('./views/volume.js') }],
  ['https', { section: 'https', load: () => import('./views/https.js') }],
  ['registry', { section: 'registry', load: () => import('./views/registry.js') }],
  ['resources', { section: 'resources', load: () => import('./views/resources.js') }],
  ['updates', { section: 'updates', load: () => import('./views/updates.js') }],
  ['notifications', { section: 'notifications', load: () => import('./views/notifications.js') }],
  ['users', { section: 'users', load: () => import('./views/users.js') }],
  ['events', { section: 'events', load: () => import('./views/events.js') }],
]);

const content = byId('content');
let focusSearch = false;

/** @param {Route} route */
function page(route) {
  const view = VIEWS.get(route.view);
  if (!view) {
    return route.view ? notFound('page', ['Overview']) : overview();
  }
  const module = query(`view ${route.view}`, view.load, Infinity);
  return module.data && cluster.loaded
    ? module.data.default(route)
    : [pageHeader({ title: capitalize(view.section) }), !cluster.error && whenLoaded({ error: module.error }, () => null)];
}

function draw() {
  const route = currentRoute();
  render(byId('sidebar'), sidebar(VIEWS.get(route.view)?.section ?? 'overview'));
  render(content, [
    cluster.error && notice('critical', capitalize(cluster.error), cluster.loaded && h('p', {}, 'What you see may be out of date.')),
    h('div', { key: `${route.view} ${route.id}`, class: 'page' }, page(route)),
  ]);
  document.title = `${content.querySelector('h1')?.textContent} · Skep`;
  if (focusSearch && searchField()) {
    focusSearch = false;
    searchField()?.focus();
  }
  dropUnusedQueries();
}

/** @returns {HTMLElement | null} */
const searchField = () => content.querySelector('input[type=search]');

/** @param {KeyboardEvent} event */
function onKey(event) {
  const typing = event.target instanceof Element && event.target.matches('input, textarea, select');
  if (typing || event.ctrlKey || event.metaKey || event.altKey || document.querySelector('dialog[open]')) {
    return;
  }
  if (event.key === '/') {
    event.preventDefault();
    focusSearch = !searchField();
    searchField()?.focus();
    if (focusSearch) {
      navigate('services');
    }
  } else if (event.key === 'Escape') {
    location.hash = content.querySelector('.back')?.getAttribute('href') ?? '#/';
  }
}

/** On a phone, the menu is one row that scrolls. */
function revealSection() {
  const link = document.querySelector('#sidebar [aria-current]');
  link?.parentElement?.scrollBy(link.getBoundingClientRect().x + (link.clientWidth - innerWidth) / 2, 0);
}

addEventListener('keydown', onKey);
addEventListener('hashchange', () => {
  document.querySelector('dialog')?.close();
  highlightService('');
  content.focus({ preventScroll: true });
  scrollTo(0, 0);
  draw();
  revealSection();
});
byId('skip').addEventListener('click', (event) => {
  event.preventDefault();
  content.focus();
});

followCluster();
followUsage();
enableHighlighting();
onRedraw(draw);
draw();
addEventListener('resize', revealSection);
revealSection();
setInterval(redraw, TICK_MILLIS);
