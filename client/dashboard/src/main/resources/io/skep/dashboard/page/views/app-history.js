// An app's deployments, and the git repository that they come from.

import { rollBackTo } from '../actions/app-actions.js';
import { syncStack } from '../actions/update-actions.js';
import { appHistory } from '../state/apps.js';
import { followedStack, followedStacks } from '../state/updates.js';
import { actionButtons } from '../ui/action-dialog.js';
import { card, whenLoaded } from '../ui/components.js';
import { commitHistory, gitSource, updateHistory } from '../ui/update-tables.js';

/** @param {import('../state/apps.js').App} app */
export function historyTab(app) {
  const followed = followedStacks().data?.find(({ Name }) => Name === app.key);
  const history = appHistory(app);
  return [
    (app.services.length > 0 || history.data) && card('Deployments', whenLoaded(history, ({ Current, Deployments }) =>
      updateHistory(Deployments, { current: Current, buttons: (each) => each.Number !== Current && actionButtons([rollBackTo(app, each)]) }))),
    followed && card({ title: 'Git', aside: actionButtons([syncStack(followed)]) }, gitSource(followed)),
    followed && card('Commits', commitHistory(followedStack(followed.Name).data ?? followed)),
  ];
}
