// The editor that deploys a new stack or changes an existing one. Nothing is deployed before its diff has been shown.

import { compose, isUnsupported } from '../lib/api.js';
import { h, inputValue } from '../lib/dom.js';
import { deleteDraft, storedDraft, storeDraft } from '../lib/drafts.js';
import { capitalize, errorMessage } from '../lib/format.js';
import { emptyProject, fileAt, withUploads } from '../lib/project-files.js';
import { poll } from '../lib/query.js';
import { delay, redraw } from '../lib/redraw.js';
import { currentRoute, navigate } from '../lib/route.js';
import { appHistory } from '../state/apps.js';
import { reloadCluster } from '../state/cluster.js';
import { currentUser, denialReason } from '../state/permissions.js';
import { guardedButton, reasonList } from '../ui/action-dialog.js';
import { card, empty, link, notice, pageHeader, whenLoaded } from '../ui/components.js';
import { runningDeployment } from '../ui/deployment-progress.js';
import { goToProblem, lineProblems } from '../ui/line-problems.js';
import { PLAIN_INPUT, projectEditor } from '../ui/project-editor.js';
import { sourceNotice } from '../ui/source-notice.js';
import { effectiveChanges, stackDiff } from '../ui/stack-diff.js';
import { showToast } from '../ui/toasts.js';

/** The server accepts 4 MiB, and files travel as Base64. */
const UPLOAD_BYTES_MAX = 2 << 20;
const DEPLOYING = 'Deploying …';

const TYPING_PAUSE_MILLIS = 600;

/** In Base64. Larger projects are checked only by a preview, because each check sends all files. */
const CHECKED_LENGTH_MAX = 256 << 10;

/** @typedef {ReturnType<typeof newDraft>} Draft */

/** @type {Map<string, Draft>} by the name of the edited stack, or '' for a new one */
const drafts = new Map();

/**
 * @param {string} user
 * @param {string} stack
 */
const newDraft = (user, stack) => ({
  user,
  stack,
  request: { Name: stack, Edited: emptyProject(), Reset: false },
  opened: /** @type {import('../ui/source-notice.js').OpenedStack | null} */ (null),
  showsVariables: !stack,
  newPath: '',
  edited: false,
  restored: false,
  stored: false,
  checking: false,
  diagnostics: /** @type {Api.StackPlan['Diagnostics']} */ ([]),
  plan: /** @type {Api.StackPlan | null} */ (null),
  busy: '',
  error: '',
});

/** @param {Draft} draft */
function discard(draft) {
  drafts.delete(draft.stack);
  deleteDraft(draft);
  redraw();
}

/** @param {Draft['request']} request */
const isComplete = ({ Name, Edited }) => Boolean(Name && fileAt(Edited, Edited.ComposeFiles[0])?.Content);

/**
 * Finds the errors in the files once the typing pauses, with one request at a time. A preview reports why that fails.
 * @param {Draft} draft
 */
async function check(draft) {
  const { request } = draft;
  if (draft.checking) {
    return;
  }
  draft.checking = true;
  await delay(TYPING_PAUSE_MILLIS);
  if (draft.request === request) {
    const length = request.Edited.Files.reduce((sum, { Content }) => sum + Content.length, 0);
    const result = isComplete(request) && length <= CHECKED_LENGTH_MAX && await compose('check', request).catch(() => null);
    if (draft.request === request) {
      draft.diagnostics = result ? result.Diagnostics : [];
      redraw();
    }
  }
  draft.checking = false;
  if (draft.request !== request) {
    check(draft);
  }
}

/**
 * @param {Draft} draft
 * @param {Partial<Draft['request']>} change
 */
function edit(draft, change) {
  Object.assign(draft, { request: { ...draft.request, ...change }, edited: true, plan: null, error: '' });
  // With the files that it was made from, so that a preview notices a later change of those.
  draft.stored = storeDraft(draft, { request: draft.request, opened: draft.opened });
  check(draft);
  redraw();
}

/**
 * @param {Draft} draft
 * @param {string} activity
 * @param {() => Promise<void>} work
 */
async function perform(draft, activity, work) {
  Object.assign(draft, { busy: activity, error: '' });
  redraw();
  await work().catch((error) => { draft.error = capitalize(errorMessage(error)); });
  draft.busy = '';
  redraw();
}

/** @param {Draft} draft */
const loadStack = (draft) => perform(draft, 'Reading the stack …', async () => {
  const opened = await compose('open', { Name: draft.stack });
  Object.assign(draft, { request: { ...draft.request, Edited: opened.Source.Project }, opened });
});

/** @param {Draft} draft */
const preview = (draft) => perform(draft, 'Comparing …', async () => {
  const { request } = draft;
  const plan = await compose('plan', { ...request, Opened: draft.opened?.Source.Project });
  draft.plan = draft.request === request ? plan : null;
});

/** @param {Draft} draft */
const deploy = (draft) => perform(draft, DEPLOYING, async () => {
  const { request, plan } = draft;
  draft.plan = null;
  /** @type {Api.StackPlan} */
  const result = await compose('deploy', { ...request, Opened: draft.opened?.Source.Project, Fingerprint: plan?.Fingerprint });
  if (!result.Deployed) {
    draft.plan = result;
    throw new Error('nothing was deployed, because the stack has changed since the preview. Review the new changes.');
  }
  deleteDraft(draft);
  showToast('ok', effectiveChanges(result).length > 0 ? `Deploying stack ${request.Name}.` : `Saved the files of stack ${request.Name}.`);
  await reloadCluster();
  if (currentRoute().view === 'deploy') {
    navigate('app', request.Name);
  }
  discard(draft);
});

/**
 * @param {Draft} draft
 * @param {File[]} files
 */
const upload = (draft, files) => perform(draft, 'Reading files …', async () => {
  if (files.reduce((sum, file) => sum + file.size, 0) > UPLOAD_BYTES_MAX) {
    throw new Error('the files are larger than 2 MiB. Deploy this stack from the command line.');
  }
  const uploads = await Promise.all(files.map(async (file) => ({ name: file.name, bytes: new Uint8Array(await file.arrayBuffer()) })));
  edit(draft, { Edited: withUploads(draft.request.Edited, uploads) });
  showToast('ok', `Read ${files.map((file) => file.name).join(', ')}.`);
});

/** @param {Draft} draft */
const problems = ({ plan, diagnostics }) => lineProblems(plan?.Diagnostics ?? diagnostics);

/** @param {Draft} draft */
function editor(draft) {
  const { Name, Edited, Reset } = draft.request;
  /** @param {Event} event */
  const onFiles = (event) => {
    const input = /** @type {HTMLInputElement} */ (event.target);
    upload(draft, [...(input.files ?? [])]);
    input.value = '';
  };
  return card('', h('div', { class: 'body prose' },
    !draft.stack && h('label', { class: 'field' }, 'Stack name',
      h('input', { ...PLAIN_INPUT, value: Name, oninput: (/** @type {Event} */ event) => edit(draft, { Name: inputValue(event).trim() }) })),
    projectEditor(Edited, draft, problems(draft), (project) => edit(draft, { Edited: project })),
    h('label', { class: 'field' }, 'Upload a Compose file, its .env, or the files that it names', h('input', { type: 'file', multiple: true, onchange: onFiles })),
    draft.opened?.Generated === false && h('label', { class: 'check' },
      h('input', { type: 'checkbox', checked: Reset, onchange: () => edit(draft, { Reset: !Reset }) }), 'Make the whole stack match the files')));
}

/**
 * @param {Draft} draft
 * @param {import('../ui/line-problems.js').LineProblem} problem
 */
function showProblem(draft, problem) {
  draft.showsVariables ||= ['variables', 'shell'].includes(fileAt(draft.request.Edited, problem.path)?.Kind ?? '');
  redraw();
  requestAnimationFrame(() => goToProblem(problem));
}

/** @param {Draft} draft */
function review(draft) {
  const { plan, busy, error, request } = draft;
  const incomplete = isComplete(request) ? '' : 'Enter a stack name and a Compose file.';
  const denial = plan ? denialReason(`stack deploy ${request.Name}`) : '';
  const deployable = plan?.Valid && (plan.FilesChanged || effectiveChanges(plan).length > 0);
  const unsupported = plan?.Diagnostics.filter((entry) => entry.Severity === 'unsupported').map((entry) => entry.Key) ?? [];
  const ignore = () => {
    edit(draft, { Edited: { ...request.Edited, IgnoredKeys: [...new Set([...request.Edited.IgnoredKeys, ...unsupported])] } });
    preview(draft);
  };
  const firstError = plan && problems(draft).find(({ tone }) => tone === 'critical');
  const buttons = h('div', { class: 'actions' },
    guardedButton('Preview changes', busy || incomplete, () => preview(draft), deployable ? undefined : 'primary'),
    guardedButton('Deploy', busy || (deployable ? denial : 'Preview the changes first.'), () => deploy(draft), deployable ? 'primary' : undefined));
  return card({ title: 'Changes', aside: buttons }, h('div', { class: 'body prose', 'aria-live': 'polite' },
    error && notice('critical', error),
    reasonList([denial]),
    busy === DEPLOYING && runningDeployment(request.Name),
    plan ? stackDiff(plan) : !error && empty(busy || incomplete || 'Preview the changes to see what a deployment would do.'),
    firstError && h('p', {}, h('button', { type: 'button', onclick: () => showProblem(draft, firstError) }, 'Go to the first error')),
    unsupported.length > 0 && h('p', {}, h('button', { type: 'button', onclick: ignore }, 'Ignore the unsupported keys'))));
}

/**
 * Continues with the draft from before a reload, if there is one.
 * @param {string} user
 * @param {string} stack
 */
function openDraft(user, stack) {
  const draft = newDraft(user, stack);
  drafts.set(stack, draft);
  const stored = storedDraft(draft);
  if (stored) {
    Object.assign(draft, stored, { edited: true, restored: true, stored: true, showsVariables: false });
    check(draft);
  } else if (stack) {
    loadStack(draft);
  }
  return draft;
}

/** @param {Draft} draft */
function draftNotice({ edited, restored, stored }) {
  if (edited && !stored) {
    return notice('warning', 'This browser cannot keep the draft, so a reload loses it. It may be too large.');
  }
  return restored && notice('busy', 'This draft is not deployed. It stays until you close this tab or your session ends.');
}

/**
 * Offers the files of the last deployment if that was undone, so that a mistake can be corrected.
 * @param {Draft} draft
 */
function undoneNotice(draft) {
  const last = appHistory({ key: draft.stack }).data?.Deployments[0];
  const undone = last && ['rolled_back', 'aborted'].includes(last.Phase);
  const files = undone && poll(`skep/stacks/${encodeURIComponent(draft.stack)}/source`, { deployment: last.Number }).data?.Project;
  return files && JSON.stringify(files) !== JSON.stringify(draft.request.Edited) && notice('warning', `Deployment ${last.Number} failed, and was undone. `,
    h('button', { type: 'button', class: 'small', onclick: () => edit(draft, { Edited: /** @type {Draft['request']['Edited']} */ (files) }) }, 'Continue with its files'));
}

// Unchanged files are read again next time, so that they are current. Edits come back from the browser's storage, or else stay here.
addEventListener('hashchange', () => {
  const { view, id } = currentRoute();
  drafts.forEach((draft) => (draft.edited && (!draft.stored || draft.busy)) || (view === 'deploy' && id === draft.stack) || drafts.delete(draft.stack));
});

/** @param {import('../lib/route.js').Route} route */
export default function deployPage({ id: stack }) {
  const removed = poll('skep/removed-stacks').data ?? [];
  const exists = Boolean(stack) && !removed.some(({ Name }) => Name === stack);
  const title = stack ? `Deploy ${stack} again` : 'Deploy an app';
  const heading = exists ? { title: `Edit ${stack}`, parent: [stack, 'app', stack] } : { title, parent: ['All apps', ''] };
  const denial = stack && denialReason(`stack deploy ${stack}`);
  if (denial !== '') {
    return [pageHeader(heading), reasonList([denial])];
  }
  const { data: user, error } = currentUser();
  if (!drafts.has(stack) && !user && !isUnsupported(error)) {
    return [pageHeader(heading), whenLoaded({ error }, () => null)];
  }
  const draft = drafts.get(stack) ?? openDraft(user?.Name ?? '', stack);
  return [
    pageHeader({
      ...heading,
      subtitle: exists ? 'Only what you edit changes. The rest stays as it runs.' : !stack && removed.length > 0 && link('Removed apps', 'removed'),
      actions: draft.edited && h('button', { type: 'button', onclick: () => discard(draft) }, 'Discard edits'),
    }),
    draftNotice(draft),
    exists && draft.opened && !draft.edited && undoneNotice(draft),
    draft.opened && sourceNotice(stack, draft.opened),
    stack && !draft.opened
      ? (draft.error ? notice('critical', draft.error) : card('', empty(draft.busy)))
      : h('div', { class: 'pair top' }, editor(draft), review(draft)),
  ];
}
