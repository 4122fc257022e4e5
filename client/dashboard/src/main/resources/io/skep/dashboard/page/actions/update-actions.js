// Installs a newer image, and polls a followed repository.

import { post } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { shellQuote, shortImage } from '../lib/format.js';

/** @typedef {import('../ui/action-dialog.js').Action} Action */

/**
 * @param {Api.WatchedService} service
 * @returns {Action}
 */
export function installImage({ ID, Name, State }) {
  const retry = State === 'skipped';
  return {
    label: retry ? 'Retry' : 'Update',
    subject: Name,
    permission: `service update ${Name}`,
    preview: () => h('p', {}, 'Installs the newest allowed image now, whatever the window and the minimum age. '
      + 'A stack with volumes stops while they are copied. If the new version does not become healthy, the old one returns with its data.'),
    command: () => `skep update run ${shellQuote(Name)}${retry ? ' --retry' : ''}`,
    run: async () => `Updating ${Name} to ${shortImage((await post(`skep/updates/${ID}/run`, {}, { retry })).Image)}.`,
  };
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
