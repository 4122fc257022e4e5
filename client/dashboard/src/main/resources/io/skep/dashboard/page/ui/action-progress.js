// Collects and shows what a running action reports.

import { h } from '../lib/dom.js';
import { capitalize, formatDuration, plural } from '../lib/format.js';
import { appName, backupStepName, dataList } from '../state/data-names.js';
import { breakable, link, notice } from './components.js';
import { deploymentProgress } from './deployment-progress.js';
import { messageText, plainText, warningNotices } from './messages.js';
import { stepList } from './steps.js';

const ENTRIES_MAX = 500;
const OLD_DATA_SUFFIX = /\.[a-z]+-\d{8}T\d{6}Z.*$/;
/** Of the step without a subject. */
const STATUS_KEY = 'step ';

/** @param {Command.Events['Verdict']['Verdict']} verdict */
function verdictNotice({ App, Verdict, Unattended, LossSeconds, Reason }) {
  const how = Unattended ? 'returns by itself' : 'can fail over';
  if (Verdict === 'survives' || Verdict === 'survives-with-loss') {
    return h('p', {}, `If its node is lost, ${appName(App)} ${how}${Verdict === 'survives' ? ', and loses nothing' : `. Its copy is ${formatDuration(1000 * LossSeconds)} old`}.`);
  }
  return notice('warning', h('p', {}, `If its node is lost, ${appName(App)} may not return.`), messageText(Reason));
}

/** @param {Command.Events['OldData']['Kept']} kept */
const oldDataText = ({ Node, Location, NewerFiles, NewerNames }) => h('p', {}, breakable(Location.startsWith('/')
  ? `${Node} keeps old data in ${Location}.`
  : [`${Node} keeps the old data of ${dataList([Location.replace(OLD_DATA_SUFFIX, '')])} in `, link('a volume', 'volume', Location), '.']),
  NewerFiles > 0 && ` It has ${plural(NewerFiles, 'newer file')}: ${NewerNames.join(', ')}${NewerFiles > NewerNames.length ? ' …' : ''}`);

export class ActionProgress {
  /** @type {Map<string, Command.Event | string>} the latest event about each thing */
  #entries = new Map();
  /** @type {string[]} what a terminal would have shown */
  transcript = [];

  /** Whether it has anything to show once the action has ended. */
  get hasResults() {
    return [...this.#entries.keys()].some((key) => key !== STATUS_KEY);
  }

  /** @param {Command.Event | string} event a string is a message */
  add(event) {
    if (typeof event === 'string') {
      this.#entries.set(event, event);
    } else if (event.Type === 'Line') {
      this.transcript = [...this.transcript.slice(1 - ENTRIES_MAX), event.Line];
    } else if (event.Type === 'Step' || event.Type === 'Deployment') {
      this.#entries.set(event.Type === 'Step' ? STATUS_KEY + event.Subject : event.Deployment.ID, event);
    } else {
      this.#entries.set(JSON.stringify(event), event);
    }
    if (this.#entries.size > ENTRIES_MAX) {
      this.#entries.delete([...this.#entries.keys()][0]);
    }
  }

  /**
   * @template {keyof Command.Events} Type
   * @param {Type} type
   * @returns {Command.Events[Type][]}
   */
  #all(type) {
    return /** @type {any} */ ([...this.#entries.values()].filter((entry) => typeof entry !== 'string' && entry.Type === type));
  }

  /** @param {boolean} running */
  view(running) {
    const steps = this.#all('Step');
    const deployments = this.#all('Deployment');
    const status = steps.find(({ Subject }) => !Subject)?.Detail ?? (steps.length + deployments.length === 0 ? 'in progress' : '');
    return h('div', { class: 'prose', role: 'log', 'aria-label': 'Progress' },
      [...this.#entries.values()].map((entry) => typeof entry === 'string' && messageText(entry)),
      deployments.map(({ Deployment }) => deploymentProgress(Deployment)),
      stepList([
        ...this.#all('BackedUp').map(({ Step }) => ({ label: backupStepName(Step), state: /** @type {const} */ ('done') })),
        ...steps.filter(({ Subject }) => Subject)
          .map(({ Subject, State, Detail }) => ({ label: Subject, state: State, detail: plainText(Detail) })),
        ...(running ? status.split('\n').filter(Boolean) : []).map((line) => ({ label: capitalize(plainText(line)), state: /** @type {const} */ ('working') })),
      ]),
      this.#all('Verdict').map(({ Verdict }) => verdictNotice(Verdict)),
      this.#all('Note').map(({ Message }) => messageText(Message)),
      this.#all('OldData').map(({ Kept }) => oldDataText(Kept)),
      warningNotices(this.#all('Warning').map(({ Message }) => Message)));
  }
}
