// Installs a newer image, and polls a followed repository.

import { post } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { shellQuote } from '../lib/format.js';
import { uncheckedServices } from '../state/apps.js';
import { commandAction, flag } from '../ui/command-action.js';

/** @typedef {import('../ui/action-dialog.js').Action} Action */

/** The server's limit for one action. The button stays for the other services. */
const COMMANDS_MAX = 20;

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
 * @param {import('../state/apps.js').App} app
 * @returns {Action | false}
 */
export function checkVersions(app) {
  const names = uncheckedServices(app).map(({ Spec }) => Spec.Name).sort().slice(0, COMMANDS_MAX);
  return names.length > 0 && commandAction({
    label: 'Check for newer versions',
    confirmLabel: 'Start checking',
    subject: `of ${app.name}`,
    permission: `service update ${names[0]}`,
    intro: () => h('p', {}, 'The cluster will ask the registries regularly, and notify you of newer images. It installs none by itself. ',
      app.isStack && 'If you deploy this app from git or a directory, also add the label to its file, or the next deployment removes it.'),
    commands: () => names.map((name) => ['service', 'update', '--detach', '--label-add', 'io.skep.update=notify', name]),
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
