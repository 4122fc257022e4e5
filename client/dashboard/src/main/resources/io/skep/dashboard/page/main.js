// The frame of the page: what the address names is shown beside the shelf.

import { backupTrouble, watchBackups } from './backups.js';
import { changed, cluster, follow, onChange, replicas } from './cluster.js';
import { fill, h } from './dom.js';
import { services } from './services.js';
import { shelf } from './shelf.js';
import { watchUsage } from './usage.js';
import { count } from './words.js';

const bar = document.getElementById('bar');
const shelfPart = document.getElementById('shelf');
const book = document.getElementById('book');
let search = '';

// What the first view does not need is loaded after it.
const pages = { details: null, things: null, loads: false };

function loadPages() {
  if (!pages.loads) {
    pages.loads = true;
    Promise.all([import('./details.js'), import('./things.js')]).then(([{ details }, { things }]) => {
      Object.assign(pages, { details, things });
      changed();
    }, () => {
      // As when a question cannot be asked: it is tried again with the next change.
      pages.loads = false;
    });
  }
}

/** The address within the page: /kind/id/more. */
const place = () => {
  const [kind = '', id = '', more = ''] = location.hash.replace(/^#\/?/, '').split('/');
  return { kind, id: decodeURIComponent(id), more };
};

function summary() {
  if (cluster.trouble) {
    return h('p', { class: 'summary trouble', role: 'alert' }, cluster.trouble);
  }
  if (!cluster.ready) {
    return h('p', { class: 'summary' }, 'Loading …');
  }
  const nodes = [...cluster.nodes.values()];
  const away = nodes.filter((node) => node.Status.State !== 'ready');
  let running = 0;
  let wanted = 0;
  cluster.services.forEach((service) => {
    running += Math.min(replicas(service).running, replicas(service).wanted);
    wanted += replicas(service).wanted;
  });
  return h('p', { class: 'summary' },
    count(nodes.length, 'node'), ...(away.length ? [', ', h('a', { href: `#/node/${away[0].ID}` }, `${away.length} not ready`)] : []), ' · ',
    running === wanted ? `${count(wanted, 'task')} running` : h('strong', {}, `${running} of ${count(wanted, 'task')} running`),
    ...backupTrouble());
}

const link = (address, text, kinds, kind) =>
  h('a', { href: address, 'aria-current': kinds.includes(kind) ? 'page' : undefined }, text);

function draw() {
  const { kind, id, more } = place();
  document.body.className = `${kind ? 'detail' : 'home'}${more ? ' reading' : ''}`;
  fill(bar, [
    h('a', { class: 'mark', href: '#/' }, 'Skep'),
    summary(),
    h('nav', { 'aria-label': 'Sections' },
      link('#/', 'Services', ['', 'service', 'task', 'stack', 'node'], kind),
      link('#/things', 'Resources', ['things'], kind)),
  ]);
  if (!cluster.ready) {
    return;
  }
  fill(shelfPart, shelf({ [kind]: id }));
  if (kind === '') {
    fill(book, [
      h('div', { key: 'search', class: 'search' },
        h('input', {
          type: 'search', placeholder: 'Search services', 'aria-label': 'Search services by name or image', value: search,
          oninput: (event) => { search = event.target.value; changed(); },
        })),
      services(search),
    ]);
  } else if (!pages.details) {
    fill(book, [h('p', { key: 'coming' }, 'Loading …')]);
  } else if (kind === 'things') {
    fill(book, [pages.things()]);
  } else {
    fill(book, [h('article', { key: `${kind} ${id} ${more}` }, pages.details(kind, id, more))]);
  }
  mark();
  loadPages();
}

// Whoever points at a service, in the list or on the shelf, sees where its tasks are.
let pointed = '';
const marks = new CSSStyleSheet();
document.adoptedStyleSheets = [marks];

function mark() {
  const { kind, id } = place();
  const service = pointed || (kind === 'service' ? id : kind === 'task' ? cluster.tasks.get(id)?.service ?? '' : '');
  marks.replaceSync(/^\w+$/.test(service)
    ? `.comb .cell:not([data-service="${service}"]) { opacity: .28 } tr[data-service="${service}"] { background: var(--touch) }`
    : '');
}

function point(event) {
  const service = event.target.closest?.('[data-service]')?.dataset.service ?? '';
  if (service !== pointed) {
    pointed = service;
    mark();
  }
}

document.addEventListener('pointerover', point);
document.addEventListener('focusin', point);

addEventListener('hashchange', () => {
  pointed = '';
  draw();
  book.scrollTop = 0;
  if (document.body.classList.contains('detail')) {
    book.focus({ preventScroll: true });
    scrollTo(0, 0);
  }
});

addEventListener('keydown', (event) => {
  if (event.target.matches('input, textarea, select') || event.ctrlKey || event.metaKey || event.altKey) {
    return;
  }
  if (event.key === '/') {
    event.preventDefault();
    const field = document.querySelector('input[type=search]');
    if (field) {
      field.focus();
    } else {
      location.hash = '#/';
    }
  } else if (event.key === 'Escape' && !document.querySelector('dialog[open]') && place().kind) {
    location.hash = '#/';
  }
});

onChange(draw);
draw();
follow();
watchUsage();
watchBackups();
