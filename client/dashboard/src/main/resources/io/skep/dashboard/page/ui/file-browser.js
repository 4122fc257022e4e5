// Browses a volume or one of its backups, downloads files, and restores single paths.

import { apiUrl, post } from '../lib/api.js';
import { h, inputValue } from '../lib/dom.js';
import { formatBytes, formatDateTime, formatNumber, shellQuote } from '../lib/format.js';
import { poll } from '../lib/query.js';
import { redraw } from '../lib/redraw.js';
import { navigate } from '../lib/route.js';
import { actionButtons } from './action-dialog.js';
import { card, joined, link, notice, quiet, whenLoaded } from './components.js';
import { table } from './table.js';

/** @typedef {Api.Item<Listing['Entries']>} Entry */
/** @typedef {Api.Get<'volumes/NAME/files'>} Listing */
/** @typedef {{volume: string, path: string, at: string}} Place `at` is the time of a backup, or empty for the live volume */

const PAGE_SIZE = 200;

/** The filter of the directory on screen, and the name after which each of its later pages starts. */
let view = { key: '', match: '', cursors: /** @type {string[]} */ ([]) };

/** @param {string} volume */
const endpoint = (volume) => /** @type {const} */ (`skep/volumes/${encodeURIComponent(volume)}`);

/** @param {Place} place */
const routeOf = ({ volume, path, at }) => ['volume', volume, 'files', path, at];

/**
 * @param {Place} place
 * @returns {import('./action-dialog.js').Action}
 */
const restore = ({ volume, path, at }) => ({
  label: 'Restore',
  subject: path,
  // Whoever may list the files may restore them.
  permission: 'service ls',
  preview: () => [
    h('p', {}, `Restores the version of ${formatDateTime(at)}. No task restarts.`),
    h('p', {}, 'What is there now is kept outside the volume.'),
    notice('warning', 'Restoring single files of a database can corrupt it. Restore its whole volume instead.'),
  ],
  command: () => `skep volume restore ${shellQuote(volume)} --path ${shellQuote(path)} --at ${at}`,
  run: async () => {
    const result = await post(`${endpoint(volume)}/files/restore`, undefined, { path, at });
    const former = [
      result.KeptVolume && `in volume ${result.KeptVolume}`,
      result.KeptHostPath && `${result.KeptHostPath} on node ${result.Node}`,
      result.Replaced && `/${result.Replaced}, where the app can see it`,
    ].find(Boolean);
    return `Restored ${path}.${former ? ` The old data is ${former}.` : ''}`;
  },
});

/**
 * @param {Entry} entry
 * @param {Place} place
 */
function nameCell({ Name, Type, Target }, place) {
  if (Type === 'directory') {
    return link(`${Name}/`, ...routeOf(place));
  }
  return [Name, Type === 'symlink' && quiet(Target ? ` → ${Target}` : ' (symbolic link)'), Type === 'special' && quiet(' (special file)')];
}

/**
 * @param {Entry} entry
 * @param {Place} place
 */
const buttons = ({ Name, Type }, place) => [
  ['file', 'directory'].includes(Type) && h('a', {
    href: apiUrl(`${endpoint(place.volume)}/files/content`, { path: place.path, at: place.at }), download: true, 'aria-label': `Download ${Name}`,
  }, 'Download'),
  place.at && actionButtons([restore(place)]),
];

/**
 * @param {string} label
 * @param {string[]} cursors
 */
function pageButton(label, cursors) {
  const onclick = () => {
    view.cursors = cursors;
    redraw();
  };
  return h('button', { type: 'button', class: 'small', onclick }, label);
}

/**
 * @param {Listing} listing
 * @param {Place} place
 */
function fileTable({ Type, Entries, Total, Next }, place) {
  const placeOf = (/** @type {Entry} */ { Name }) => (Type === 'directory' ? { ...place, path: `${place.path}/${Name}` } : place);
  return [
    table({
      label: 'Files',
      rows: Entries,
      key: (entry) => entry.Name,
      pageSize: Infinity,
      whenEmpty: view.match ? 'No name in this directory matches your search.' : 'This directory is empty.',
      columns: [
        { title: 'Name', cell: (entry) => nameCell(entry, placeOf(entry)) },
        { title: 'Size', style: 'number', cell: (entry) => entry.Type === 'file' && formatBytes(entry.Size) },
        { title: 'Modified', style: 'nowrap', cell: (entry) => formatDateTime(entry.ModifiedAt) },
        { title: 'Actions', style: 'buttons', cell: (entry) => buttons(entry, placeOf(entry)) },
      ],
    }),
    (Next || view.cursors.length > 0) && h('p', { class: 'more' },
      `Page ${view.cursors.length + 1} · ${formatNumber(Total)} entries`,
      view.cursors.length > 0 && pageButton('Previous', view.cursors.slice(0, -1)),
      Next && pageButton('Next', [...view.cursors, Next])),
  ];
}

/**
 * @param {Place} place
 * @param {Api.Snapshot[]} snapshots oldest first
 */
function toolbar(place, snapshots) {
  const parts = place.path.split('/');
  const times = new Set([...snapshots.map(({ Time }) => Time).reverse(), place.at].filter(Boolean));
  const onSearch = (/** @type {Event} */ event) => {
    Object.assign(view, { match: inputValue(event).trim(), cursors: [] });
    redraw();
  };
  return h('header', {},
    h('nav', { 'aria-label': 'Path' }, joined(parts.map((part, index) =>
      link(part || place.volume, ...routeOf({ ...place, path: parts.slice(0, index + 1).join('/') }))), ' / ')),
    h('input', { key: view.key, type: 'search', placeholder: 'Search this directory', 'aria-label': 'Search this directory', value: view.match, onchange: onSearch, onsearch: onSearch }),
    h('select', { 'aria-label': 'Version', value: place.at, onchange: (/** @type {Event} */ event) => navigate(...routeOf({ ...place, at: inputValue(event) })) },
      h('option', { value: '' }, 'Live volume'),
      [...times].map((time) => h('option', { key: time, value: time }, `Backup of ${formatDateTime(time)}`))));
}

/** @param {import('../lib/route.js').Route} route */
export function fileBrowser({ id: volume, rest: [path = '', at = ''] }) {
  const place = { volume, path, at };
  const key = JSON.stringify(place);
  if (view.key !== key) {
    view = { key, match: '', cursors: [] };
  }
  // Neither is polled: each request runs restic or is audited.
  const snapshots = poll(`${endpoint(volume)}/snapshots`, {}, Infinity);
  const listing = poll(`${endpoint(volume)}/files`, { path, at, match: view.match, after: view.cursors.at(-1), limit: PAGE_SIZE }, Infinity);
  return [
    listing.data && Boolean(snapshots.error) && whenLoaded(snapshots, () => null),
    h('div', { class: 'files' }, card('', toolbar(place, snapshots.data?.Snapshots ?? []), whenLoaded(listing, (data) => fileTable(data, place)))),
  ];
}
