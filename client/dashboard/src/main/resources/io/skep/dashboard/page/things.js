// Networks, volumes, secrets and configs: their names, as this is all that a look from outside needs.

import { get } from './api.js';
import { changed } from './cluster.js';
import { h } from './dom.js';
import { ago } from './words.js';

const KINDS = [
  { title: 'Networks', path: 'networks', list: (answer) => answer.filter((each) => each.Scope === 'swarm'), name: (each) => each.Name, note: (each) => [each.Driver, each.IPAM?.Config?.[0]?.Subnet].filter(Boolean).join(', '), made: (each) => each.Created },
  { title: 'Volumes on this node', path: 'volumes', list: (answer) => answer.Volumes ?? [], name: (each) => each.Name, note: (each) => each.Driver, made: (each) => each.CreatedAt },
  { title: 'Secrets', path: 'secrets', list: (answer) => answer, name: (each) => each.Spec.Name, note: () => '', made: (each) => each.CreatedAt },
  { title: 'Configs', path: 'configs', list: (answer) => answer, name: (each) => each.Spec.Name, note: () => '', made: (each) => each.CreatedAt },
];
const FRESH_MILLIS = 5000;

const known = new Map();

function look(kind) {
  const before = known.get(kind.path);
  if (before && Date.now() - before.at < FRESH_MILLIS) {
    return;
  }
  known.set(kind.path, { ...before, at: Date.now() });
  get(kind.path)
    .then((answer) => known.set(kind.path, { at: Date.now(), list: kind.list(answer) }))
    .catch((error) => known.set(kind.path, { at: Date.now(), error: error.message }))
    .finally(changed);
}

export function things() {
  return h('article', { key: 'things', class: 'things' }, KINDS.map((kind) => {
    look(kind);
    const { list, error } = known.get(kind.path);
    return h('section', { key: kind.path },
      h('h2', {}, kind.title),
      error && h('p', { class: 'reason' }, error),
      list?.length === 0 && h('p', { class: 'quiet' }, 'none'),
      list?.length > 0 && h('table', {}, h('tbody', {}, list
        .sort((a, b) => kind.name(a).localeCompare(kind.name(b), undefined, { numeric: true }))
        .map((each) => h('tr', { key: each.ID ?? each.Id ?? each.Name },
          h('th', { scope: 'row' }, kind.name(each)),
          h('td', { class: 'quiet' }, kind.note(each)),
          h('td', { class: 'figure quiet' }, kind.made(each) && `created ${ago(kind.made(each))} ago`))))));
  }));
}
