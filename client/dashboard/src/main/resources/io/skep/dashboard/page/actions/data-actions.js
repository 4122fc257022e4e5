// The actions that protect the data of a stack or a project, and bring it back.

import { h } from '../lib/dom.js';
import { formatDateTime } from '../lib/format.js';
import { poll } from '../lib/query.js';
import { appTimeline } from '../state/apps.js';
import { cluster } from '../state/cluster.js';
import { dataName } from '../state/data-names.js';
import { activeNodes } from '../state/node-choices.js';
import { ADMIN_ONLY } from '../state/permissions.js';
import { qualifiedName } from '../state/projects.js';
import { projectKey, protectionOf, recipeOf } from '../state/protection.js';
import { backupStatus, snapshotsOf, snapshotsTagged, volumeList } from '../state/volumes.js';
import { commandAction, flag, option } from '../ui/command-action.js';
import { choices } from './forms.js';
import { approveNode } from './project-actions.js';
import { backUp, backupField, noRepository, restoreNodeField } from './volume-actions.js';

/** @typedef {import('../ui/action-dialog.js').Action} Action */
/** @typedef {import('../ui/action-dialog.js').Values} Values */
/** @typedef {import('../state/projects.js').Project} Project */

/**
 * @typedef {object} Target
 * @property {string} name
 * @property {string} operand by which skep app takes it
 * @property {string} key by which the API takes it
 */

const METHODS = { auto: 'Automatic', sync: 'Copy every write', periodic: 'Copy periodically' };
const INTERVALS = { '1m': 'Every minute', '5m': 'Every 5 minutes', '15m': 'Every 15 minutes', '1h': 'Every hour', '6h': 'Every 6 hours', '24h': 'Every day' };
const ACCEPTED_LOSSES = {
  never: 'Only when I start it',
  '5m': 'By itself, losing up to 5 minutes',
  '30m': 'By itself, losing up to 30 minutes',
  '2h': 'By itself, losing up to 2 hours',
  '24h': 'By itself, losing up to a day',
};

/**
 * @param {Target} target
 * @param {string} label
 */
const forAdmin = ({ name }, label) => ({ label, subject: name, permission: ADMIN_ONLY });

/** @param {Values} values */
const mayBePeriodic = ({ method }) => method !== 'off' && method !== 'sync';

/** @param {Target} target */
function protect(target) {
  const enabled = protectionOf(target.key)?.Enabled;
  // Only a stack can have synchronous volumes.
  const isStack = target.key === target.operand;
  const methods = isStack ? METHODS : { auto: METHODS.periodic };
  /**
   * An omitted option keeps its last value.
   * @param {Record<string, string>} labels
   * @param {string} initial the value of a new protection
   */
  const orDefault = (labels, initial) => choices(enabled
    ? { '': 'As it is now', ...labels }
    : { '': labels[initial], ...Object.fromEntries(Object.entries(labels).filter(([value]) => value !== initial)) });
  return commandAction({
    ...forAdmin(target, 'Protect'),
    confirmLabel: enabled ? 'Apply' : 'Protect',
    fields: [
      {
        name: 'method',
        label: 'Method',
        value: '',
        options: orDefault(enabled ? { ...methods, off: 'End the protection' } : methods, 'auto'),
        when: () => isStack || Boolean(enabled),
      },
      {
        name: 'standby',
        label: 'Standby node',
        value: '',
        options: () => [{ value: '', label: enabled ? 'As it is now' : 'Automatic' }, ...activeNodes()],
        when: ({ method }) => method !== 'off',
      },
      { name: 'every', label: 'Periodic copies', value: '', options: orDefault(INTERVALS, '15m'), when: mayBePeriodic },
      { name: 'loss', label: 'Fail over', value: '', options: orDefault(ACCEPTED_LOSSES, 'never'), when: mayBePeriodic },
    ],
    intro: (values) => mayBePeriodic(values) && !['', 'never'].includes(values.loss) && h('p', {}, 'The app then pauses while its node is cut off from the others.'),
    commands: (values) => [['app', 'protect', target.operand,
      ...(values.method === 'off' ? ['--off'] : [...option('--method', values.method), ...option('--standby', values.standby)]),
      ...(mayBePeriodic(values) ? [...option('--every', values.every), ...option('--accept-loss', values.loss)] : [])]],
  });
}

/** @param {Target} target */
const failOver = (target) => commandAction({
  ...forAdmin(target, 'Fail over'),
  destructive: true,
  fields: [{ name: 'off', label: 'The lost node is switched off', kind: 'checkbox', value: '' }],
  commands: ({ off }) => [['app', 'failover', target.operand, ...flag('--node-is-off', off)]],
});

/** @param {Target} target */
const failBack = (target) => commandAction({ ...forAdmin(target, 'Fail back'), commands: () => [['app', 'failback', target.operand]] });

/**
 * @param {Target} target
 * @param {string} [nodeId] where it is now
 */
function move(target, nodeId) {
  const others = () => activeNodes().filter(({ node }) => node.ID !== nodeId);
  return cluster.nodes.size > 1 && others().length > 0 && commandAction({
    ...forAdmin(target, 'Move'),
    fields: [{ name: 'node', label: 'To node', value: others()[0].value, options: others }],
    commands: ({ node }) => [['app', 'move', target.operand, '--to', node]],
  });
}

/**
 * Only a complete backup has a stack's settings, so one of its volumes may have a later one.
 * @param {Api.Volume[]} volumes
 */
function laterBackups(volumes) {
  const complete = backupStatus().data?.Steps.find(({ Name }) => Name === 'state')?.LastSuccess ?? 0;
  const later = volumes.filter(({ LastBackup }) => LastBackup && new Date(LastBackup.Time) > new Date(complete));
  return later.map(({ Name, LastBackup }) => h('p', {},
    `“${dataName(Name).name}” alone was backed up on ${formatDateTime(LastBackup?.Time ?? 0)}. To use that backup, choose the volume above.`));
}

/**
 * @param {Target} target
 * @param {Api.Volume[]} volumes
 */
const restoreStack = (target, volumes) => commandAction({
  ...forAdmin(target, 'Restore'),
  destructive: true,
  unavailable: noRepository(),
  fields: [
    {
      name: 'volume',
      label: 'What to restore',
      value: '',
      options: () => [{ value: '', label: 'The whole app' }, ...volumes.map(({ Name }) => ({ value: Name, label: `Only “${dataName(Name).name}”` }))],
    },
    { ...backupField('at-', () => snapshotsTagged((tag) => tag === 'state')), when: ({ volume }) => !volume },
    ...volumes.map(({ Name }) => ({ ...backupField(`at-${Name}`, () => snapshotsOf(Name)), when: (/** @type {Values} */ { volume }) => volume === Name })),
    { ...restoreNodeField, when: ({ volume }) => Boolean(volume) },
  ],
  intro: (values) => !values.volume && !values['at-'] && laterBackups(volumes),
  commands: ({ volume, node, ...values }) => [[
    ...(volume ? ['volume', 'restore', volume, ...option('--to', node)] : ['app', 'restore', target.operand]),
    ...option('--at', values[`at-${volume}`])]],
});

/**
 * @param {import('../state/apps.js').App} app
 * @returns {(Action | false)[]}
 */
function stackDataActions(app) {
  const target = { name: app.name, operand: app.name, key: app.key };
  const names = new Set(app.services.map(({ Spec }) => Spec.Name));
  const volumes = (volumeList().data?.Volumes ?? []).filter(({ Kind, Services }) => Kind !== 'local' && Services.some((name) => names.has(name)));
  const isStack = app.isStack && names.size > 0;
  return [
    names.size > 0 && backUp(app.name, [app.name]),
    volumes.length > 0 && restoreStack(target, volumes),
    isStack && protect(target),
    volumes.some(({ Kind }) => Kind === 'pinned') && move(target, volumes[0].NodeID),
    isStack && volumes.some(({ Replication }) => Replication?.Method === 'periodic') && failOver(target),
    isStack && volumes.some(({ Replication }) => Replication?.Periodic?.Home) && failBack(target),
  ];
}

/**
 * The timeline knows a project's backups from those of a namesake, also after a move.
 * @param {Project} project
 */
const projectBackups = (project) => ({
  data: appTimeline(project.Reference).data?.Entries.filter(({ Kind }) => Kind === 'backup')
    .flatMap(({ Command }) => /--at (\S+)$/.exec(Command ?? '')?.[1] ?? []).map((Time) => ({ Time })),
});

/** @param {Project} project */
const targetOf = (project) => ({ name: project.Reference, operand: qualifiedName(project), key: projectKey(project) });

/** @param {Project} project */
export const failOverProject = (project) => recipeOf(project)?.Node === project.Node && failOver(targetOf(project));

/**
 * @param {Project} project
 * @returns {(Action | false)[]}
 */
function projectDataActions(project) {
  const target = targetOf(project);
  const recipe = recipeOf(project);
  const isProtected = recipe?.Node === project.Node;
  const isAway = isProtected && poll(`skep/volumes/${encodeURIComponent(recipe.Name)}/replication`).data?.Periodic?.Home;
  // A manager needs no approval.
  const approved = project.Policy === 'approved' || cluster.nodes.get(project.NodeID)?.Spec.Role === 'manager'
    || backupStatus().data?.Steps.some(({ Name }) => Name === `project ${qualifiedName(project)}`);
  return [
    approved ? backUp(project.Reference, [project.Reference]) : approveNode(project),
    Boolean(approved) && commandAction({
      ...forAdmin(target, 'Restore'),
      destructive: true,
      unavailable: noRepository(),
      fields: [backupField('at', () => projectBackups(project)), restoreNodeField],
      commands: ({ at, node }) => [['app', 'restore', target.operand, ...option('--at', at), ...option('--to', node)]],
    }),
    (isProtected || !recipe) && protect(target),
    move(target, project.NodeID),
    failOverProject(project),
    Boolean(isAway) && failBack(target),
  ];
}

/** @param {import('../state/apps.js').App} app */
export const dataActions = (app) => (app.project ? projectDataActions(app.project) : stackDataActions(app));
