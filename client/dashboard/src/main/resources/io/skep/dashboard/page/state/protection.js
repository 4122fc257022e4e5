// The protection of stacks and projects, which only administrators see.

import { poll } from '../lib/query.js';
import { ADMIN_ONLY, denialReason } from './permissions.js';

/** @typedef {import('./projects.js').Project} Project */

/** @param {Project} project */
export const projectKey = ({ Name }) => `project:${Name}`;

/** @param {string} key a stack's name, or the key of a project */
export const protectionOf = (key) => (denialReason(ADMIN_ONLY) === '' ? poll(`skep/stacks/${encodeURIComponent(key)}/protection`).data : undefined);

/**
 * Returns the copy of the containers and files of the protected project with that name, which may be on another node.
 * @param {Project} project
 */
export function recipeOf(project) {
  const protection = protectionOf(projectKey(project));
  return protection?.Enabled ? protection.Data.find(({ Recipe }) => Recipe) : undefined;
}
