// Shows a project's state and links, for the list of apps and for its page.

import { h } from '../lib/dom.js';
import { cluster } from '../state/cluster.js';
import { healthStatus } from '../state/states.js';
import { nameLinks } from './app-facts.js';
import { quiet } from './components.js';
import { icon } from './icons.js';

/** @typedef {import('../state/projects.js').Project} Project */

/** @param {Project} project */
export const projectStatus = ({ Health }) => healthStatus(Health);

/**
 * Links to a project's HTTPS names or, if it has none, to the TCP ports that it publishes on all addresses.
 * @param {Project} project
 */
export function projectLinks({ Links, Containers, NodeID }) {
  const address = cluster.nodes.get(NodeID)?.Status.Addr ?? '';
  const host = address.includes(':') ? `[${address}]` : address;
  const ports = Containers.flatMap(({ Ports }) => Ports).flatMap((port) => /^(\d+)->\d+\/tcp$/.exec(port)?.[1] ?? []);
  return Links.length > 0
    ? nameLinks(Links)
    : ports.map((port) => h('a', { class: 'port', href: `http://${host}:${port}`, target: '_blank', rel: 'noreferrer' }, port, icon('external')));
}

/** @param {Project} project */
export const projectAudience = ({ Audience }) => Audience || quiet('not published');
