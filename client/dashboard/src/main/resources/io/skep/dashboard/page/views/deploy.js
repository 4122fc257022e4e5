// The editor that deploys a new stack or changes an existing one. Nothing is deployed before its diff has been shown.

import { compose } from '../lib/api.js';
import { h, inputValue } from '../lib/dom.js';
import { capitalize, errorMessage, shellQuote } from '../lib/format.js';
import { redraw } from '../lib/redraw.js';
import { currentRoute, navigate } from '../lib/route.js';
import { reloadCluster } from '../state/cluster.js';
import { denialReason } from '../state/permissions.js';
import { guardedButton, reasonList } from '../ui/action-dialog.js';
import { card, commandLine, empty, notice, pageHeader } from '../ui/components.js';
import { effectiveChanges, stackDiff } from '../ui/stack-diff.js';
import { textEditor } from '../ui/text-editor.js';
import { showToast } from '../ui/toasts.js';

/** The server accepts 4 MiB, and files travel as Base64. */
const UPLOAD_BYTES_MAX = 2 << 20;
const COMPOSE_FILE = /^(docker-)?(compose|stack)\.ya?ml$/i;
const EXAMPLE = 'services:\n  web:\n    image: nginx:1.29\n    ports:\n      - "8080:80"\n    deploy:\n      replicas: 2\n';

/** @typedef {ReturnType<typeof newDraft>} Draft */

/** @type {Map<string, Draft>} by the name of the edited stack, or '' for a new one */
const drafts = new Map();

/** @param {string} stack */
const newDraft = (stack) => ({
  stack,
  request: {
    Name: stack,
    Text: '',
    Prune: stack !== '',
    PinDirectories: false,
    /** @type {Record<string, string>} Base64, by name */
    Files: {},
    /** @type {string[]} */
    IgnoredKeys: [],
  },
  /** @type {string[]} what the exported file does not express */
  warnings: [],
  edited: false,
  plan: /** @type {Api.StackPlan | null} */ (null),
  busy: '',
  error: '',
});

/**
 * @param {Draft} draft
 * @param {Partial<Draft['request']>} change
 */
function edit(draft, change) {
  Object.assign(draft, { request: { ...draft.request, ...change }, edited: true, plan: null, error: '' });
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
  const { Text, Warnings } = await compose('export', { Name: draft.stack });
  Object.assign(draft, { request: { ...draft.request, Text }, warnings: Warnings });
});

/** @param {Draft} draft */
const preview = (draft) => perform(draft, 'Comparing …', async () => {
  const { request } = draft;
  const plan = await compose('plan', request);
  draft.plan = draft.request === request ? plan : null;
});

/** @param {Draft} draft */
const deploy = (draft) => perform(draft, 'Deploying …', async () => {
  const { request, plan } = draft;
  draft.plan = null;
  /** @type {Api.StackPlan} */
  const result = await compose('deploy', { ...request, Fingerprint: plan?.Fingerprint });
  if (!result.Deployed) {
    draft.plan = result;
    throw new Error('nothing was deployed, because the stack has changed since the preview. Review the new changes.');
  }
  showToast('ok', `Deploying stack ${request.Name}.`);
  await reloadCluster();
  if (currentRoute().view === 'deploy') {
    navigate('stack', request.Name);
  }
  drafts.delete(draft.stack);
});

/**
 * Decodes a file as editors save it: UTF-8, or UTF-16 with a byte order mark.
 * @param {Uint8Array} bytes
 */
function decodeText(bytes) {
  const encoding = bytes[0] === 0xff && bytes[1] === 0xfe ? 'utf-16le' : bytes[0] === 0xfe && bytes[1] === 0xff ? 'utf-16be' : 'utf-8';
  return new TextDecoder(encoding).decode(bytes);
}

/**
 * @param {Draft} draft
 * @param {File[]} files
 */
const upload = (draft, files) => perform(draft, 'Reading files …', async () => {
  if (files.reduce((sum, file) => sum + file.size, 0) > UPLOAD_BYTES_MAX) {
    throw new Error('the files are larger than 2 MiB. Deploy this stack from the command line.');
  }
  const main = files.find((file) => COMPOSE_FILE.test(file.name)) ?? (draft.request.Text ? undefined : files.find((file) => /\.ya?ml$/i.test(file.name)));
  for (const file of files) {
    const bytes = new Uint8Array(await file.arrayBuffer());
    edit(draft, file === main
      ? { Text: decodeText(bytes) }
      : { Files: { ...draft.request.Files, [file.name]: btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join('')) } });
  }
});

/** @param {Draft} draft */
function editor(draft) {
  const { Name, Text, Files } = draft.request;
  /** @param {Event} event */
  const onFiles = (event) => {
    const input = /** @type {HTMLInputElement} */ (event.target);
    upload(draft, [...(input.files ?? [])]);
    input.value = '';
  };
  /** @param {string} name */
  const removeFile = (name) => edit(draft, { Files: Object.fromEntries(Object.entries(Files).filter(([other]) => other !== name)) });
  /**
   * @param {'Prune' | 'PinDirectories'} option
   * @param {string} label
   */
  const checkbox = (option, label) => h('label', { class: 'check' },
    h('input', { type: 'checkbox', checked: draft.request[option], onchange: () => edit(draft, { [option]: !draft.request[option] }) }), label);
  const plain = { spellcheck: 'false', autocapitalize: 'off', autocomplete: 'off' };
  return card('', h('div', { class: 'body prose' },
    !draft.stack && h('label', { class: 'field' }, 'Stack name',
      h('input', { ...plain, value: Name, oninput: (/** @type {Event} */ event) => edit(draft, { Name: inputValue(event).trim() }) })),
    h('label', { class: 'field' }, 'Compose file', textEditor(Text, {
      ...plain, placeholder: EXAMPLE, oninput: (/** @type {Event} */ event) => edit(draft, { Text: inputValue(event) }),
    })),
    h('label', { class: 'field' }, 'Upload a Compose file, its .env, or the files of its configs and secrets', h('input', { type: 'file', multiple: true, onchange: onFiles })),
    Object.keys(Files).length > 0 && h('div', { class: 'actions' }, Object.keys(Files).map((name) =>
      h('button', { key: name, type: 'button', class: 'small', 'aria-label': `Remove ${name}`, onclick: () => removeFile(name) }, `${name} ×`))),
    checkbox('Prune', 'Remove services that are not in the file'),
    checkbox('PinDirectories', 'Mount pinned volumes in place of relative directories')));
}

/** @param {Draft['request']} request */
const deployCommand = ({ Name, Prune, PinDirectories, IgnoredKeys }) => [
  'skep stack deploy -c compose.yaml',
  Prune && '--prune',
  PinDirectories && '--relative-binds volume',
  ...IgnoredKeys.map((key) => `--ignore ${shellQuote(key)}`),
  shellQuote(Name),
].filter(Boolean).join(' ');

/** @param {Draft} draft */
function review(draft) {
  const { plan, busy, error, request } = draft;
  const incomplete = request.Name && request.Text.trim() ? '' : 'Enter a stack name and a Compose file.';
  const denial = plan ? denialReason(`stack deploy ${request.Name}`) : '';
  const deployable = plan?.Valid && effectiveChanges(plan).length > 0;
  const unsupported = plan?.Diagnostics.filter((entry) => entry.Severity === 'unsupported').map((entry) => entry.Key) ?? [];
  const ignore = () => {
    edit(draft, { IgnoredKeys: [...new Set([...request.IgnoredKeys, ...unsupported])] });
    preview(draft);
  };
  const buttons = h('div', { class: 'actions' },
    guardedButton('Preview changes', busy || incomplete, () => preview(draft), deployable ? undefined : 'primary'),
    guardedButton('Deploy', busy || (deployable ? denial : 'Preview the changes first.'), () => deploy(draft), deployable ? 'primary' : undefined));
  return card({ title: 'Changes', aside: buttons }, h('div', { class: 'body prose', 'aria-live': 'polite' },
    error && notice('critical', error),
    reasonList([denial]),
    plan ? stackDiff(plan) : !error && empty(busy || incomplete || 'Preview the changes to see what a deployment would do.'),
    unsupported.length > 0 && h('p', {}, h('button', { type: 'button', onclick: ignore }, 'Ignore the unsupported keys')),
    deployable && commandLine(deployCommand(request))));
}

// An unchanged export is read again next time, so that it is current. Edits survive a look at another view.
addEventListener('hashchange', () => {
  const { view, id } = currentRoute();
  drafts.forEach((draft) => draft.edited || (view === 'deploy' && id === draft.stack) || drafts.delete(draft.stack));
});

/** @param {import('../lib/route.js').Route} route */
export default function deployPage({ id: stack }) {
  let draft = drafts.get(stack);
  if (!draft) {
    draft = newDraft(stack);
    drafts.set(stack, draft);
    if (stack) {
      loadStack(draft);
    }
  }
  const discard = () => {
    drafts.delete(stack);
    redraw();
  };
  return [
    pageHeader({
      title: stack ? `Edit ${stack}` : 'Deploy a stack',
      parent: stack ? [stack, 'stack', stack] : ['All stacks', 'stacks'],
      subtitle: stack && 'The file is generated from the running services. It names their secrets and configs, without the contents.',
      actions: draft.edited && h('button', { type: 'button', onclick: discard }, 'Discard edits'),
    }),
    draft.warnings.length > 0 && notice('warning', draft.warnings.map((warning) => h('p', {}, capitalize(warning)))),
    h('div', { class: 'pair top' }, editor(draft), review(draft)),
  ];
}
