// Installs a newer image, and polls a followed repository.

import { post } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { shellQuote } from '../lib/format.js';
import { commandAction, flag } from '../ui/command-action.js';

/** @typedef {import('../ui/action-dialog.js').Action} Action */

export const SAFE_UPDATE = 'Ignores the window and the minimum age. '
  + 'A stack with volumes stops while they are copied. If the new version does not become healthy, the old one returns with its data.';

/**
 * @param {Api.WatchedService} service
 * @returns {Action}
 */
export function installImage({ Name, State }) {
  const retry = State === 'skipped';
  return commandAction({
    label: retry ? 'Retry' : 'Update',
    subject: Name,
    permission: `service update ${Name}`,
    intro: () => h('p', {}, SAFE_UPDATE),
    commands: () => [['update', 'run', Name, ...flag('--retry', retry)]],
  });
}

/**
 * @param {Api.FollowedStack} stack
 * @returns {Action}
 */
export const syncStack = ({ Name }) => ({
  label: 'Sync',
  subject: Name,
  permission: `stack deploy ${Name}`,
  preview: () => h('p', {}, 'Polls the repository now, and deploys a new commit.'),
  command: () => `skep stack sync ${shellQuote(Name)}`,
  run: async () => {
    await post(`skep/followed-stacks/${encodeURIComponent(Name)}/sync`, {});
    return `Polling the repository of ${Name}.`;
  },
});
