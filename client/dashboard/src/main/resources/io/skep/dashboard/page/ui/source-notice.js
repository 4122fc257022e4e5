// Where the files in the editor come from, and what they lack.

import { h } from '../lib/dom.js';
import { shellQuote } from '../lib/format.js';
import { cluster } from '../state/cluster.js';
import { servicesByStack } from '../state/model.js';
import { followedStacks } from '../state/updates.js';
import { code, notice, relativeTime } from './components.js';

/** @typedef {{Source: Api.Get<'stacks/NAME/source'>, Generated: boolean}} OpenedStack from ComposeHandler */

const CHANGES_SHOWN = 5;

/**
 * @param {string} stack
 * @param {OpenedStack['Source']} source
 */
function origin(stack, { Project }) {
  const followed = followedStacks().data?.find((other) => other.Name === stack);
  if (followed) {
    return ['The source of this stack is the git repository ', code(followed.URL), '. The next commit that changes the stack undoes an edit made here, so commit it too.'];
  }
  const labels = servicesByStack().get(stack)?.[0]?.Spec.Labels ?? {};
  const { Directory, Host } = Project?.Origin?.Directory ? Project.Origin
    : { Directory: labels['io.skep.project.directory'], Host: cluster.nodes.get(labels['io.skep.project.node'])?.Description?.Hostname };
  const isNode = [...cluster.nodes.values()].some((node) => node.Description?.Hostname === Host);
  return Directory && ['The source of this stack is the directory ', code(Directory), Host && ` on ${isNode ? 'node ' : ''}${Host}`,
    '. The next deployment from there undoes an edit made here, so copy it there too: ', code(`skep stack fetch ${shellQuote(stack)}`), ' gets these files.'];
}

/**
 * @param {string} stack
 * @param {OpenedStack} opened
 */
export function sourceNotice(stack, { Source, Generated }) {
  const source = origin(stack, Source);
  const edit = Source.Edits.at(-1);
  const lines = [
    source,
    Generated && 'No current files of this stack are stored, so these are generated from its services. You can paste your own in their place.',
    edit && ['Last edited here ', relativeTime(edit.Time), edit.Author && ` by ${edit.Author}`, '.'],
    ...Source.OtherChanges.slice(-CHANGES_SHOWN).map(({ StartedAt, User, Changes }) =>
      ['Changed outside these files ', relativeTime(StartedAt), User && ` by ${User}`, `: ${Changes.join('; ')}.`]),
  ].filter(Boolean);
  return lines.length > 0 && notice(source ? 'warning' : 'busy', h('div', { class: 'prose' }, lines.map((line) => h('p', {}, line))));
}
