// Image update policies, safe updates and the stacks that follow a git repository.

import { poll } from '../lib/query.js';

export const imageUpdates = () => poll('skep/updates');

/** @returns {import('../lib/query.js').Result<Api.StackUpdate[]>} newest first */
export const stackUpdates = () => poll('skep/stack-updates');

export const followedStacks = () => poll('skep/followed-stacks');

/**
 * Includes the logs of the deployments.
 * @param {string} name
 * @returns {import('../lib/query.js').Result<Api.FollowedStack>}
 */
export const followedStack = (name) => poll(`skep/followed-stacks/${encodeURIComponent(name)}`);
