// Problems with their fixes, as skep status reports them.

import { h } from '../lib/dom.js';
import { capitalize } from '../lib/format.js';
import { severityTone } from '../state/findings.js';
import { code, commandLine, link, quiet } from './components.js';
import { icon } from './icons.js';

/** @param {Api.Hint[]} [hints] */
export const hintList = (hints = []) => hints.map((hint) =>
  h('div', { class: 'hint' }, h('p', {}, capitalize(hint.Text)), hint.Command && commandLine(hint.Command)));

/**
 * @param {Api.Finding} finding
 * @param {import('../lib/dom.js').Child} buttons
 */
function findingItem({ Code, Severity, Kind, ObjectType, ID, Name, Message, Details = [], Hints = [] }, buttons) {
  const subject = Name && (ObjectType ? link(Name, ObjectType === 'device' ? 'availability' : ObjectType, ID || Name) : code(Name));
  return h('li', { class: Severity === 'notice' ? 'neutral' : Severity },
    icon(severityTone(Severity)),
    h('div', {},
      h('p', {}, h('span', { class: 'visually-hidden' }, `${Severity}: `), subject && [h('b', {}, subject), ' '], Message,
        Code && Code !== 'unknown' && [' ', quiet(code(Code))]),
      Details.map((line) => h('p', { class: 'quiet' }, line)),
      buttons,
      Hints.length > 0 && h('details', { key: `${Kind} ${ID}` }, h('summary', {}, 'How to fix'), hintList(Hints))));
}

/**
 * @param {Api.Finding[]} findings
 * @param {(finding: Api.Finding) => import('../lib/dom.js').Child} [buttons]
 */
export const findingsList = (findings, buttons) => h('ul', { class: 'findings' }, findings.map((finding) => findingItem(finding, buttons?.(finding))));
