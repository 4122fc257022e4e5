// What the cluster updates by itself, and what happened.

import { gitActions } from '../actions/git-actions.js';
import { installImage, syncStack } from '../actions/update-actions.js';
import { h } from '../lib/dom.js';
import { plural, shortImage } from '../lib/format.js';
import { followedStacks, imageUpdates, stackUpdates } from '../state/updates.js';
import { actionButtons } from '../ui/action-dialog.js';
import { card, code, link, pageHeader, relativeTime, whenLoaded } from '../ui/components.js';
import { declaredKeys, declaredMark } from '../ui/declared-notice.js';
import { table } from '../ui/table.js';
import { outcome, shortCommit, updateHistory } from '../ui/update-tables.js';

/** @param {Api.WatchedService} service */
const newVersion = ({ Image, Available }) => (shortImage(Available) === shortImage(Image) ? 'new digest' : shortImage(Available).split(':').at(-1));

/** @param {Api.WatchedService[]} services */
const imageTable = (services) => table({
  label: 'Image updates',
  rows: services,
  key: (service) => service.ID,
  whenEmpty: ['No service follows its image. Give one the label ', code('io.skep.update=patch'), '.'],
  columns: [
    { title: 'Service', cell: ({ ID, Name, Image }) => [link(Name, 'service', ID), h('small', {}, shortImage(Image))], sortKey: (service) => service.Name },
    { title: 'Policy', cell: ({ Policy, Window }) => [Policy, Window && h('small', {}, Window)] },
    { title: 'Available', cell: (service) => [newVersion(service), service.DueAt && h('small', {}, 'due ', relativeTime(service.DueAt))] },
    { title: 'State', cell: (service) => outcome(service.State, service.Detail), sortKey: (service) => service.State },
    { title: 'Checked', style: 'number', cell: (service) => relativeTime(service.CheckedAt) },
    { title: 'Actions', style: 'buttons', cell: (service) => service.Available && service.State !== 'unsuitable' && actionButtons([installImage(service)]) },
  ],
});

/** @param {Api.FollowedStack[]} stacks */
const gitTable = (stacks) => table({
  label: 'Stacks from git',
  rows: stacks,
  key: (stack) => stack.Name,
  whenEmpty: 'No stack follows a repository.',
  columns: [
    { title: 'Stack', cell: ({ Name }) => [link(Name, 'app', Name), declaredMark('stacks', Name)], sortKey: (stack) => stack.Name },
    { title: 'Repository', cell: (stack) => [stack.URL, h('small', {}, [stack.Branch, stack.Path].filter(Boolean).join(' · '))] },
    { title: 'Commit', cell: ({ AppliedCommit, Drift }) => [shortCommit(AppliedCommit), Drift.length > 0 && h('small', {}, plural(Drift.length, 'manual change'))] },
    { title: 'State', cell: (stack) => outcome(stack.State, stack.Error), sortKey: (stack) => stack.State },
    { title: 'Actions', style: 'buttons', cell: (stack) => actionButtons([syncStack(stack)]) },
  ],
});

export default function updatesPage() {
  return [
    pageHeader({ title: 'Updates' }),
    card({ title: 'Images', aside: declaredKeys('updates') && h('small', {}, 'cluster.yaml sets the defaults') },
      whenLoaded(imageUpdates(), ({ Services }) => imageTable(Services))),
    card({ title: 'Stacks from git', aside: actionButtons(gitActions()) }, whenLoaded(followedStacks(), gitTable)),
    card('History', whenLoaded(stackUpdates(), (updates) => updateHistory(updates.filter(({ Plain }) => !Plain), { showStack: true }))),
  ];
}
