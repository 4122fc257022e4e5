// Shows the messages and errors of the daemon and of commands. Their advice for a terminal is folded away.

import { ApiError, isUnsupported } from '../lib/api.js';
import { CommandError } from '../lib/commands.js';
import { h } from '../lib/dom.js';
import { capitalize, errorMessage, formatDateTime } from '../lib/format.js';
import { dataList } from '../state/data-names.js';
import { breakable, notice, whenLoaded } from './components.js';

/** An option, or a command line. */
const TERMINAL_SYNTAX = /(?<![\w-])(--[a-z]|skep [a-z])/;
const QUOTED_COMMAND = /"skep [a-z][^"]*"/g;
const GENERATED_NAME = /(?<![\w/.-])[a-z0-9][\w-]*_[\w-]+(?![\w/-]|\.\w)/gi;
const BACKED_UP_PATH = /(?<=backup of )\/\S+/g;
const TIME = /\b\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d(\.\d+)?Z/g;
const DIGEST = /@(sha256:)?[0-9a-f]{7,}\b/g;
const SNAPSHOT = /\bsnapshot [0-9a-f]{8,}\b/g;

/**
 * A message has the form "cause; fix". Returns the parts that need no terminal.
 * @param {string} message
 */
function withoutTerminalAdvice(message) {
  const [first, ...rest] = message.replace(/ \([^()]*\)/g, (aside) => (TERMINAL_SYNTAX.test(aside) ? '' : aside)).split(/(?=; |\n)/);
  // The cause must stay a statement, so it loses at most an afterthought.
  const cause = first.replace(QUOTED_COMMAND, 'a command');
  const syntax = TERMINAL_SYNTAX.exec(cause);
  const statement = syntax && /^(\S+ ){3}.*(?=[,:.] )/.exec(cause.slice(0, syntax.index))?.[0];
  return (statement ?? cause) + rest.filter((part) => !TERMINAL_SYNTAX.test(part)).join('');
}

/**
 * Returns a message with the page's names and times.
 * @param {string} message
 */
export const plainText = (message) => withoutTerminalAdvice(message)
  .replace(DIGEST, '')
  .replace(SNAPSHOT, 'the backup')
  .replace(TIME, (time) => formatDateTime(time))
  .replace(GENERATED_NAME, (name, offset, text) => (text.slice(0, offset).endsWith('service ') ? name : dataList([name])))
  .replace(BACKED_UP_PATH, (path) => dataList([path]));

/** @param {string} message */
export const sentence = (message) => (/^https?:/.test(message) ? plainText(message) : capitalize(plainText(message))).replace(/(?<![.?!])$/, '.');

/** @param {string} message */
const inTerminal = (message) => h('details', { class: 'terminal-text' }, h('summary', {}, 'Advice for a terminal'), h('pre', {}, message));

/** @param {string} message */
export const messageText = (message) => [h('p', {}, breakable(sentence(message))), withoutTerminalAdvice(message) !== message && inTerminal(message)];

/** @param {string[]} messages */
export const warningNotices = (messages) => [...new Set(messages)].map((message) => notice('warning', messageText(message)));

/** @type {Partial<Record<NonNullable<Command.Failure['Code']> | Command.Failure['Reason'], string>>} what the user can do */
const ADVICE = {
  no_leader: 'Nothing can change until most managers are back.',
  busy: 'Try again when the other operation has ended.',
  version_conflict: 'Someone else has changed it meanwhile. Try again.',
  invalid_value: 'Correct that field.',
};

/** @type {Partial<Record<Command.Failure['Reason'], string>>} these replace the message */
const EXPLANATIONS = {
  plan_changed: 'Nothing was done, because the plan has changed. Check the new one, and confirm again.',
  node_may_run: 'The cluster cannot stop the app on the lost node, so both nodes could write. Switch that node off, and confirm it above.',
};

/** @param {Command.Failure} failure */
function failureText({ Reason, Message, Code, Logs }) {
  const advice = ADVICE[Code ?? Reason];
  const byService = Reason === 'deployment_failed' && Logs.some(({ Status }) => Status);
  return [
    EXPLANATIONS[Reason] ? h('p', {}, EXPLANATIONS[Reason]) : !byService && messageText(Message),
    advice && h('p', {}, advice),
    Logs.map(({ Service, Status, Lines }) => [
      Status && h('p', {}, h('b', {}, Service), ` did not come up: ${plainText(Status)}`),
      Lines.length > 0 && h('pre', { class: 'evidence', role: 'group', 'aria-label': `Log of ${Service}`, tabindex: 0 }, Lines.join('\n')),
    ]),
  ];
}

/** @param {Command.Failure[]} failures */
export const failureNotices = (failures) =>
  failures.map((failure) => notice(failure.Reason === 'node_may_run' ? 'warning' : 'critical', failureText(failure)));

/** @param {unknown} error */
export const errorNotices = (error) => failureNotices(error instanceof CommandError
  ? error.failures
  : [{ Reason: 'other', Message: errorMessage(error), Code: error instanceof ApiError ? error.code : undefined, Logs: [] }]);

/**
 * Shows a preview once it has arrived, or why there is none.
 * @template T
 * @param {import('../lib/query.js').Result<T>} result
 * @param {(data: T) => import('../lib/dom.js').Child} show
 */
export const whenPreviewed = (result, show) => (result.error && !isUnsupported(result.error) ? errorNotices(result.error) : whenLoaded(result, show));
