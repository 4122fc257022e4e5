// What needs attention in the whole cluster, and what is in progress.

import { h } from '../lib/dom.js';
import { plural } from '../lib/format.js';
import { redraw } from '../lib/redraw.js';
import { cluster } from '../state/cluster.js';
import { clusterStatus } from '../state/findings.js';
import { card, empty, link, notice, whenLoaded } from './components.js';
import { findingsList } from './findings-list.js';
import { operationsCard } from './operations-card.js';

/** @type {Record<string, [string, string] | undefined>} the link that resolves each finding of a server that is not set up yet */
const FIRST_STEPS = { no_backup: ['Set up backups', 'backups'], no_channel: ['Add a channel', 'notifications'] };

let showAllFindings = false;

/**
 * @param {Api.Status} status
 * @param {number} shown
 */
function problems({ Findings, Notices = [], More = 0, Nodes, AppStates }, shown) {
  const unprotected = Notices.filter(({ Kind }) => Kind === 'backup');
  if (Findings.length === 0 && unprotected.length > 0) {
    return notice('warning', h('b', {}, `No backup protects ${plural(unprotected.length, 'mount')}.`), ' ', link('List the mounts', 'volumes'));
  }
  const exposed = Notices.filter(({ Code }) => Code === 'app_unprotected' || Code === 'app_would_wait');
  const unsaved = exposed.filter(({ Code }) => Code === 'app_unprotected');
  if (Findings.length === 0 && unsaved.length > 0 && Nodes?.Total === 1) {
    return notice('warning', h('b', {}, `No backup has all the data of ${plural(unsaved.length, 'app')}.`), ' ', link('Set up backups', 'backups'));
  }
  if (Findings.length === 0 && exposed.length > 0) {
    return notice('warning', h('b', {}, `${plural(exposed.length, 'app')} may not survive the loss of a node.`), ' ', link('Show the next steps', 'findings'));
  }
  if (Findings.length === 0) {
    return cluster.loaded && !cluster.error && !AppStates?.Recovering && notice('ok', h('b', {}, 'Nothing needs attention.'));
  }
  const toggle = () => {
    showAllFindings = !showAllFindings;
    redraw();
  };
  const aside = Findings.length > shown &&
    h('button', { type: 'button', class: 'small', onclick: toggle }, showAllFindings ? 'Show fewer' : `Show all ${Findings.length}`);
  return card({ title: 'Needs attention', aside },
    findingsList(showAllFindings ? Findings : Findings.slice(0, shown)),
    showAllFindings && More > 0 && empty(`And ${plural(More, 'more problem')}.`));
}

/**
 * @param {Api.Status} status
 * @param {number} shown
 */
function withFirstSteps(status, shown) {
  const steps = status.Findings.filter(({ Code }) => FIRST_STEPS[Code]);
  const Findings = status.Findings.filter((finding) => !steps.includes(finding));
  return [
    (Findings.length > 0 || steps.length === 0) && problems({ ...status, Findings }, shown),
    steps.length > 0 && card('Next steps', findingsList(steps, ({ Code }) => FIRST_STEPS[Code] && link(...FIRST_STEPS[Code]))),
  ];
}

/** @param {number} shown the number of findings until the user asks for all */
export function attention(shown) {
  const status = clusterStatus();
  return [!(status.error && cluster.error) && whenLoaded(status, (data) => withFirstSteps(data, shown)), operationsCard(status.data?.Operations)];
}

export function statusLinks() {
  const acknowledged = clusterStatus().data?.Acknowledged?.length;
  return [link('Availability', 'availability'), ' · ', link('All findings', 'findings'), acknowledged ? ` (${acknowledged} acknowledged)` : ''];
}
