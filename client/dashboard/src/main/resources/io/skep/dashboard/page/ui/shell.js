// The navigation bar, with the state of the cluster and of the connection.

import { isHosted, logOut } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { errorMessage, formatNumber, plural } from '../lib/format.js';
import { routeTo } from '../lib/route.js';
import { cluster } from '../state/cluster.js';
import { clusterStatus, severityTone } from '../state/findings.js';
import { isJob, servicesByStack } from '../state/model.js';
import { currentUser } from '../state/permissions.js';
import { badge } from './components.js';
import { icon } from './icons.js';
import { showToast } from './toasts.js';

/** @type {{name: import('./icons.js').IconName, label: string, count?: () => number}[]} */
const SECTIONS = [
  { name: 'overview', label: 'Overview' },
  { name: 'nodes', label: 'Nodes', count: () => cluster.nodes.size },
  { name: 'services', label: 'Services', count: () => cluster.services.size },
  { name: 'stacks', label: 'Stacks', count: () => servicesByStack().size },
  { name: 'jobs', label: 'Jobs', count: () => [...cluster.services.values()].filter(isJob).length },
  { name: 'volumes', label: 'Volumes' },
  { name: 'https', label: 'HTTPS' },
  { name: 'registry', label: 'Registry' },
  { name: 'resources', label: 'Resources' },
  { name: 'updates', label: 'Updates' },
  { name: 'notifications', label: 'Notifications' },
  { name: 'users', label: 'Users' },
  { name: 'events', label: 'Events' },
];

/** @returns {import('../state/model.js').Status | null} */
function health() {
  const status = clusterStatus().data;
  if (status?.Findings.length) {
    return { label: plural(status.Findings.length + (status.More ?? 0), 'problem'), tone: severityTone(status.Findings[0].Severity) };
  }
  if (cluster.error) {
    return { label: 'disconnected', tone: 'critical' };
  }
  return status && cluster.loaded ? { label: 'healthy', tone: 'ok' } : null;
}

const endSession = () => logOut().catch((error) => showToast('critical', `Failed to log out: ${errorMessage(error)}`));

/** @param {string} current the name of the section that is shown */
export function sidebar(current) {
  const status = health();
  const manager = clusterStatus().data?.Node;
  const user = cluster.loaded ? currentUser().data : undefined;
  return [
    h('div', { class: 'brand' },
      h('a', { href: routeTo(), class: 'logo' }, h('img', { src: 'icon.svg', alt: '', width: 26, height: 26 }), 'Skep'),
      status && h('a', { href: routeTo() }, badge(status))),
    h('nav', { 'aria-label': 'Sections' }, SECTIONS.map(({ name, label, count }) => {
      const total = count?.();
      return h('a', { href: name === 'overview' ? routeTo() : routeTo(name), 'aria-current': name === current ? 'page' : undefined },
        icon(name), h('span', {}, label), total ? h('span', { class: 'count' }, formatNumber(total)) : null);
    })),
    h('div', { class: 'session' },
      manager && h('p', {}, 'Connected to ', h('b', {}, manager)),
      user && h('p', {}, user.Name ? `as ${user.Name} (${user.Role})` : `as ${user.Role}`)),
    isHosted && h('button', { type: 'button', class: 'small logout', onclick: endSession }, 'Log out'),
  ];
}
