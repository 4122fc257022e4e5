// A project's data: its backups and its protection.

import { projectDataActions } from '../actions/data-actions.js';
import { h } from '../lib/dom.js';
import { dataName } from '../state/data-names.js';
import { projectId, qualifiedName } from '../state/projects.js';
import { protectedProject, recipeOf } from '../state/protection.js';
import { backupStatus } from '../state/volumes.js';
import { actionBar } from '../ui/action-dialog.js';
import { card, link, properties, quiet, relativeTime } from '../ui/components.js';
import { messageText } from '../ui/messages.js';

/** @typedef {import('../state/projects.js').Project} Project */

/** @param {Project} project */
function standby(project) {
  const recipe = recipeOf(project);
  if (!recipe) {
    return quiet('none');
  }
  if (recipe.Node !== project.Node) {
    const current = protectedProject(project.Name);
    return ['The protected project is on ', current ? link(recipe.Node, 'project', projectId(current), 'data') : recipe.Node, '.'];
  }
  return [recipe.CopiedAt && [`${recipe.Standby}, copied `, relativeTime(recipe.CopiedAt)], !recipe.Ready && messageText(recipe.Message)];
}

/** @param {Project} project */
export function projectDataTab(project) {
  const status = backupStatus().data;
  const step = status?.Steps.find(({ Name }) => Name === `project ${qualifiedName(project)}`);
  const saved = status?.Apps?.find(({ App }) => App === project.Reference || App === qualifiedName(project));
  const never = step || project.Policy === 'approved' ? 'never' : `Backups need an approval of the projects of ${project.Node}.`;
  return card({ title: 'Protection', aside: actionBar(projectDataActions(project)) }, status && properties([
    ['Standby', standby(project)],
    ['Last backup', [relativeTime(step?.LastSuccess) ?? quiet(never), step?.Error && messageText(step.Error)]],
    ['Backed up', (saved?.ProjectData ?? []).map(({ Source }) => h('div', {}, dataName(Source).name))],
  ]));
}
