// The entry point: draws the view that the location names, and handles the global keys.

import { byId, h, render } from './lib/dom.js';
import { capitalize } from './lib/format.js';
import { dropUnusedQueries, query } from './lib/query.js';
import { onRedraw, redraw } from './lib/redraw.js';
import { currentRoute, navigate } from './lib/route.js';
import { SECTIONS } from './sections.js';
import { cluster, followCluster } from './state/cluster.js';
import { followUsage } from './state/usage.js';
import { notFound, notice, pageHeader, whenLoaded } from './ui/components.js';
import { enableHighlighting, highlightService } from './ui/highlight.js';
import { sectionTabs, sidebar } from './ui/shell.js';
import appsPage from './views/apps.js';

/** @typedef {import('./lib/route.js').Route} Route */

/** Ages advance, and polled data is refreshed, at this interval. */
const TICK_MILLIS = 1000;

const content = byId('content');
let focusSearch = false;

/**
 * @param {Route} route
 * @param {import('./sections.js').Section} section
 */
function page(route, section) {
  const view = section.views.find(({ name }) => name === route.view);
  if (!view?.load) {
    return view ? appsPage() : notFound('page', ['All apps']);
  }
  const module = query(`view ${route.view}`, view.load, Infinity);
  return module.data && cluster.loaded
    ? module.data.default(route)
    : [pageHeader({ title: view.label ?? section.label }), !cluster.error && whenLoaded({ error: module.error }, () => null)];
}

function draw() {
  const route = currentRoute();
  const section = SECTIONS.find(({ views }) => views.some(({ name }) => name === route.view)) ?? SECTIONS[0];
  render(byId('sidebar'), sidebar(SECTIONS, section));
  render(content, [
    cluster.error && notice('critical', capitalize(cluster.error), cluster.loaded && h('p', {}, 'What you see may be out of date.')),
    sectionTabs(section, route.view),
    h('div', { key: `${route.view} ${route.id}`, class: 'page' }, page(route, section)),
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
      navigate();
    }
  } else if (event.key === 'Escape') {
    location.hash = content.querySelector('.back')?.getAttribute('href') ?? '#/';
  }
}

addEventListener('keydown', onKey);
addEventListener('hashchange', () => {
  document.querySelector('dialog')?.close();
  highlightService('');
  content.focus({ preventScroll: true });
  scrollTo(0, 0);
  draw();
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
setInterval(redraw, TICK_MILLIS);
