// An app's data: how it is protected, and its volumes with their files.

import { dataActions } from '../actions/data-actions.js';
import { h } from '../lib/dom.js';
import { capitalize, formatBytes } from '../lib/format.js';
import { routeTo } from '../lib/route.js';
import { qualifiedName } from '../state/projects.js';
import { recipeOf } from '../state/protection.js';
import { backupStatus, standbyCopy, volumeList, volumePath, volumeSizes, volumeStatus } from '../state/volumes.js';
import { actionBar } from '../ui/action-dialog.js';
import { appBackup, appSurvival } from '../ui/app-facts.js';
import { badge, card, codeLines, link, notice, properties, quiet, relativeTime, whenLoaded } from '../ui/components.js';
import { messageText } from '../ui/messages.js';
import { mountTable } from '../ui/mount-table.js';
import { savedDataTable } from '../ui/saved-data.js';
import { table } from '../ui/table.js';

/** @param {Api.Volume[]} volumes */
function volumeTable(volumes) {
  const sizeOnNode = volumeSizes();
  /** @param {Api.Volume} volume */
  const copies = (volume) => volume.Copies.filter(({ Status }) => Status !== 'stale').map((copy) => {
    const size = sizeOnNode(volume.Name, copy.NodeID);
    return h('div', {}, copy.Node, quiet(size !== undefined && `, ${formatBytes(size)}`, copy === standbyCopy(volume) && `, standby: ${copy.Status}`));
  });
  return table({
    label: 'Volumes of the app',
    rows: volumes,
    key: (volume) => volume.Name,
    whenEmpty: 'This app has no volumes.',
    columns: [
      { title: 'Volume', cell: (volume) => [link(volume.Name, 'volume', volume.Name), h('small', {}, volumePath(volume))] },
      { title: 'Status', cell: (volume) => badge(volumeStatus(volume)) },
      { title: 'Copies', cell: copies },
      { title: 'Last backup', cell: (volume) => relativeTime(volume.LastBackup?.Time) ?? quiet('never') },
      { title: 'Files', style: 'buttons', cell: ({ Name }) => h('a', { href: routeTo('volume', Name, 'files'), 'aria-label': `Files of ${Name}` }, 'Files') },
    ],
  });
}

/** @param {import('../state/projects.js').Project} project */
function standby(project) {
  const recipe = recipeOf(project);
  if (recipe && recipe.Node !== project.Node) {
    return ['The protected project is on ', link(recipe.Node, 'app', `${recipe.Node}/${project.Name}`, 'data'), '.'];
  }
  return recipe && [recipe.CopiedAt && [`${recipe.Standby}, copied `, relativeTime(recipe.CopiedAt)], !recipe.Ready && messageText(recipe.Message)];
}

/** @param {import('../state/apps.js').App} app */
export function dataTab(app) {
  const { project } = app;
  const saved = backupStatus().data?.Apps?.filter(({ App }) => App === (project ? qualifiedName(project) : app.name)) ?? [];
  const names = new Set(app.services.map(({ Spec }) => Spec.Name));
  const mounts = backupStatus().data?.Mounts?.filter(({ Service }) => names.has(Service)) ?? [];
  return [
    card({ title: 'Protection', aside: actionBar(dataActions(app)) }, app.summary && properties([
      ['If its node fails', [appSurvival(app), h('p', { class: 'quiet' }, capitalize(app.summary.Survival?.Reason ?? ''))]],
      ['Standby', project && standby(project)],
      ['Last backup', [appBackup(app), saved.flatMap(({ Missing }) => Missing).map((part) => h('small', {}, 'Missing: ', messageText(part)))]],
      ['Mounts', codeLines([...new Set(project?.Containers.flatMap(({ Mounts }) => Mounts))])],
    ])),
    saved.length > 0 && card('Backups', savedDataTable(saved)),
    !project && card('Volumes', whenLoaded(volumeList(), ({ Volumes, Warnings = [] }) => [
      Warnings.length > 0 && notice('warning', `Incomplete: ${Warnings.join('; ')}.`),
      volumeTable(Volumes.filter(({ Stack, Services }) => Stack === app.key || Services.some((name) => names.has(name)))),
    ])),
    mounts.length > 0 && card('Mounts', mountTable(mounts, '')),
  ];
}
