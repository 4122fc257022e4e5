// What a command would do, for each type of CommandPlan.

import { h } from '../lib/dom.js';
import { capitalize, formatBytes, formatDateTime, plural, shortImage } from '../lib/format.js';
import { appName, backupStepName, dataList, dataName } from '../state/data-names.js';
import { breakable, code, properties } from './components.js';
import { lossNotice, moment } from './losses.js';
import { failureNotices, messageText, warningNotices } from './messages.js';
import { protectionPlan } from './protection-plan.js';
import { requestText } from './requests.js';
import { settingChanges } from './setting-changes.js';
import { abbreviate } from './update-tables.js';

/** @typedef {import('../lib/dom.js').Child} Child */

/** @param {Child[]} children */
const paragraph = (...children) => h('p', {}, breakable(children));

/** @param {Child[]} items */
const bullets = (items) => items.length > 0 && h('ul', { class: 'bullets' }, items.map((item) => h('li', {}, breakable(item))));

/** @param {Command.Version} version */
const versionName = ({ Number, StartedAt }) =>
  (Number === 0 ? 'the state before its first recorded deployment' : `deployment ${Number}${StartedAt ? ` of ${formatDateTime(StartedAt)}` : ''}`);

/** @param {Command.Plans['Rollback']} plan */
function rollback({ Stack, Action, Target, DataFrom, Changes, Restored, Unrestored, Notes }) {
  const app = appName(Stack);
  const titles = {
    return: `Returns ${app} to ${versionName(Target)}.`,
    nothing: `Nothing would change: ${app} already has those settings.`,
    cancel: `Cancels ${versionName(Target)}, and undoes these changes:`,
    await: `Waits for ${versionName(Target)}, which is already rolling back.`,
    abandon: `Ends ${versionName(Target)}, and starts ${app} with its settings and data as they are.`,
  };
  return [
    paragraph(titles[Action]),
    bullets(Changes.map(abbreviate)),
    Action === 'return' && paragraph(DataFrom ? `The data returns to just before deployment ${DataFrom.Number}.` : 'The data stays as it is.'),
    Restored.length > 0 && paragraph('The present data is kept as old data.'),
    Unrestored.length > 0 && paragraph(`Not restored: ${dataList(Unrestored)}.`),
    Notes.map(messageText),
  ];
}

/** @param {Command.Plans['ImageUpdate']} plan */
function imageUpdate({ Service, Outcome, From, To, Reason }) {
  if (Outcome === 'install') {
    return [paragraph('Updates ', h('b', {}, Service), ':'), settingChanges([{ Path: 'Image', Before: From, After: To || 'the newest allowed one' }])];
  }
  return [paragraph(h('b', {}, Service), Outcome === 'current' ? ' is up to date.' : ` skips ${shortImage(To)}.`), Reason && messageText(Reason)];
}

/**
 * Shortens the ID in `NAME (VERSION, ID)`. That stays, because two images may have the same name and version.
 * @param {string} image
 */
const imageVersion = (image) => image.replace(/(\w{7})\w*\)$/, 'build $1)');

/** @param {string[]} items volumes, paths and containers */
const plainNames = (items) => items.map((item) => dataName(item.replace(/^volume /, '')).name);

/** @param {Record<string, string[]>} lists by their titles */
const itemLists = (lists) => properties(Object.entries(lists).map(([title, items]) => [title, [...new Set(items)].map((item) => h('div', {}, breakable(item)))]));

/** @param {Command.Plans['AppRestore']['Restore']['Outcome']} outcome */
const outcomeText = ({ Existing, Notes = [] }) =>
  [Existing.length > 0 && paragraph('The present data and files are kept as old data, until you delete them.'), Notes.map((note) => messageText(note))];

/** @param {Command.Plans['AppRestore']} plan */
const appRestore = ({ Restore: { App, Node, Time, Images, Data, Outcome } }) => [
  paragraph(Images.length > 0
    ? `Returns ${App}${Node ? ` on ${Node}` : ''} to its backup of ${moment(Time)}, with its settings, and restarts it.`
    : `Restores this from the backup of ${moment(Time)}:`),
  itemLists({
    Data: plainNames(Data),
    Images: Images.map((image) => imageVersion(shortImage(image).replace(/@\w+$/, ''))),
    'Also replaces': plainNames(Outcome.Existing).filter((name) => !plainNames(Data).includes(name)),
  }),
  outcomeText(Outcome),
];

/** @param {Command.Plans['ProjectRollback']} plan */
function projectRollback({ Rollback: { App, Time, Changes, Data, Left, Remarks, Outcome } }) {
  if (!Time) {
    return Changes.length > 0 ? bullets(Changes.map(({ Service, To }) => `${Service} may have ${imageVersion(To)} again, with its next update.`)) : paragraph(`${App} has no rejected image.`);
  }
  return [
    paragraph(`${Changes.length > 0 ? `Restarts ${App} as it was` : 'Restores this as it was'} just before the update of ${moment(Time)}.`),
    bullets(Changes.map(({ Service, From, To }) => `${Service}: back from ${imageVersion(To)} to ${imageVersion(From)}`)),
    itemLists({ Replaces: plainNames([...Data, ...Outcome.Existing]), 'Does not go back': Left }),
    outcomeText(Outcome),
    Remarks.map((note) => messageText(note)),
  ];
}

/** @param {Command.Plans['VolumeRemoval']} plan */
const volumeRemoval = ({ Volumes, Kept }) => [
  Volumes.length === 0 ? paragraph('There is no volume to delete.') : h('ul', { class: 'plan-items' }, Volumes.map(({ Name, Copies, LastBackup }) => h('li', {},
    paragraph(h('b', {}, dataName(Name).name), Copies.map(({ Node, Size }) => `, ${Size === undefined ? '' : `${formatBytes(Size)} `}on ${Node}`)),
    paragraph(LastBackup ? `Last backup: ${moment(LastBackup)}.` : 'It has no backup.')))),
  Object.entries(Kept).map(([name, reason]) => messageText(`${name} is kept: ${reason}`)),
];

/** @param {Command.Plans['Rebalance']} plan */
const rebalance = ({ Forecast: { Moves, Truncated, Skipped } }) => [
  paragraph(Moves.length > 0 ? `Moves ${Truncated ? 'over ' : ''}${plural(Moves.length, 'task')}, one at a time:` : 'No move would make the cluster more even.'),
  bullets(Moves.map(({ Task, From, To }) => `${Task}, from ${From} to ${To}`)),
  Skipped.map(({ Service, Reason }) => h('div', { class: 'quiet' }, messageText(`service ${Service} stays: ${Reason}`))),
];

/** @type {{[Type in keyof Command.Plans]: (plan: Command.Plans[Type]) => Child}} */
const VIEWS = {
  Request: (plan) => paragraph(requestText(plan)),
  Lifecycle: ({ Verb, Services }) => Services.length > 0 && paragraph(`${capitalize(Verb)}s ${Services.join(', ')}.`),
  SpecChange: ({ Service, Rollback, Fields }) => [
    paragraph(Rollback ? 'Rolls back ' : 'Changes ', h('b', {}, Service), Fields.length > 0 ? ':' : ', with the same settings.'),
    settingChanges(Fields),
  ],
  ImageUpdate: imageUpdate,
  Removal: ({ Objects }) => [
    paragraph('Removes:'),
    properties([...Map.groupBy(Objects, ({ Kind }) => Kind)].map(([kind, objects]) => [`${capitalize(kind)}s`, objects.map(({ Name }) => Name).join(', ')])),
  ],
  VolumeRemoval: volumeRemoval,
  Rollback: rollback,
  Backup: ({ Location, Steps }) => [
    paragraph('Backs up to ', code(Location), ':'),
    bullets([...new Set(Steps.map(backupStepName))]),
    paragraph('An app pauses briefly while its last changes are read, unless its file says otherwise.'),
  ],
  VolumeRestore: ({ Volume, Node, Backup, Services, KeepsOldData }) => [
    paragraph(`Restores ${dataList([Volume])} on ${Node}, from the backup of ${formatDateTime(Backup.Time)}.`),
    Services.length > 0 && paragraph(`The tasks of ${Services.join(', ')} restart on that data.`),
    KeepsOldData && paragraph('The present data is kept as old data, until you delete it.'),
  ],
  AppRestore: appRestore,
  ProjectRollback: projectRollback,
  Forget: ({ App: { Deleted, Kept } }) => [paragraph('Deletes for good:'), bullets(Deleted), Kept.length > 0 && [paragraph('This stays:'), bullets(Kept)]],
  Protection: protectionPlan,
  Failover: ({ App, Moves }) => (Moves.length === 0 ? paragraph(`${appName(App)} has already failed over. Fail back to take it home.`) : [
    [...new Set(Moves.map(({ From, To }) => `${To} takes over from ${From}, and starts ${appName(App)} on its copy.`))].map((text) => paragraph(text)),
    paragraph('If the lost node returns, it keeps its newer files as old data.'),
  ]),
  Failback: ({ App, Moves }) => (Moves.length === 0 ? paragraph(`${appName(App)} is at home.`) : [
    [...new Set(Moves.map(({ From, To }) => `Moves ${appName(App)} and its data from ${From} back to ${To}.`))].map((text) => paragraph(text)),
    paragraph('Nothing is lost: the app stops while the last changes are copied.'),
  ]),
  Move: ({ App, Node, Data, Grants }) => [
    paragraph(`Moves ${App} to ${Node}. Nothing is lost: the app stops while the last changes are copied.`),
    itemLists({ Data: plainNames(Data), 'Allowed there': Grants }),
  ],
  Rebalance: rebalance,
};

/** @param {Command.Preview} preview */
export const previewView = ({ Plans, Losses, Warnings, Errors }) => [
  failureNotices(Errors),
  Losses.map(lossNotice),
  Plans.map((plan) => VIEWS[plan.Type](/** @type {any} */ (plan))),
  warningNotices(Warnings.map(({ Message }) => Message)),
];
