// An app's timeline and deployments, and the git repository that they come from.

import { rollBackTo } from '../actions/app-actions.js';
import { gitActions } from '../actions/git-actions.js';
import { h } from '../lib/dom.js';
import { appHistory } from '../state/apps.js';
import { followedStack, followedStacks } from '../state/updates.js';
import { actionButtons } from '../ui/action-dialog.js';
import { timelineCard } from '../ui/app-timeline.js';
import { card, empty, whenLoaded } from '../ui/components.js';
import { declaredMark } from '../ui/declared-notice.js';
import { commitHistory, gitSource, updateHistory } from '../ui/update-tables.js';

/** @param {import('../state/apps.js').App} app */
export function historyTab(app) {
  if (app.project) {
    return timelineCard(app.name);
  }
  const followed = followedStacks().data?.find(({ Name }) => Name === app.key);
  const history = appHistory(app);
  const git = gitActions(app);
  return [
    (app.services.length > 0 || history.data) && card('Deployments', whenLoaded(history, ({ Current, Deployments }) =>
      updateHistory(Deployments, { current: Current, buttons: (each) => each.Number !== Current && actionButtons([rollBackTo(app, each)]) }))),
    app.summary?.Stack && timelineCard(app.key),
    git.length > 0 && card({ title: 'Git', aside: h('div', { class: 'actions' }, declaredMark('stacks', app.key), actionButtons(git)) },
      followed ? gitSource(followed) : empty('This app follows no repository.')),
    followed && card('Commits', commitHistory(followedStack(followed.Name).data ?? followed)),
  ];
}
