// Adds, changes and removes a service's names and their logins. The manager derives the update, and previews it.

import { get } from '../lib/api.js';
import { previewCommands, runCommands } from '../lib/commands.js';
import { h } from '../lib/dom.js';
import { compareText } from '../lib/format.js';
import { query } from '../lib/query.js';
import { cluster } from '../state/cluster.js';
import { isJob, stackOf } from '../state/model.js';
import { ADMIN_ONLY, denialReason } from '../state/permissions.js';
import { proxyStatus, routesOf } from '../state/proxy.js';
import { followedStacks } from '../state/updates.js';
import { flag } from '../ui/command-action.js';
import { whenLoaded } from '../ui/components.js';
import { choices, noticeLines, skepCommand } from './forms.js';

/** @typedef {import('../ui/action-dialog.js').Action} Action */
/** @typedef {import('../ui/action-dialog.js').Field} Field */
/** @typedef {import('../ui/action-dialog.js').Values} Values */
/** @typedef {Api.Get<'services/ID/name-change'>} Preview */
/** @typedef {NonNullable<Api.Paths['/skep/services/{id}/name-change']['get']['parameters']['query']>} Change */

const PREVIEW_MAX_AGE_MILLIS = 4000;
const CLIENTS = { lan: 'Only the LAN', public: 'The LAN and the internet' };

/**
 * @param {Api.Service} service
 * @param {Change} change
 * @returns {Promise<Preview>}
 */
const loadPreview = ({ ID }, change) => get(`skep/services/${ID}/name-change`, change);

/** @param {string} stack */
const sourceNote = (stack) => h('p', { class: 'quiet' }, followedStacks().data?.some(({ Name }) => Name === stack)
  ? 'This app is deployed from git. Make the same change there, or a later commit undoes it.'
  : "The dashboard's editor keeps this change. If you deploy from your own Compose file, make it there too.");

/**
 * @param {Api.Service} service
 * @param {Preview} preview
 */
const describe = (service, { ExposureChanges, Widenings, Warnings, ClosePorts, ReplacesTasks }) => [
  ExposureChanges.length === 0 && h('p', {}, 'Access stays as it is.'),
  ExposureChanges.map(({ Address, Before, After }) => h('p', {}, `${Address}: ${Before || 'closed'} → `, h('b', {}, After || 'closed'))),
  ClosePorts.length > 0 && h('p', {}, 'A published port is closed, because it would bypass the login.'),
  ReplacesTasks && h('p', {}, `Restarts ${service.Spec.Name}.`),
  noticeLines('critical', Widenings),
  noticeLines('warning', Warnings),
  stackOf(service) && sourceNote(stackOf(service)),
];

/**
 * Returns the arguments of the command that makes the change. It waits only for tasks that it replaces.
 * @param {Api.Service} service
 * @param {Preview} preview
 */
const commandFor = ({ Spec }, { SetLabels, RemoveLabels, ClosePorts, ReplacesTasks }) => [
  'service', 'update', '--deploy', ...flag('--detach', !ReplacesTasks),
  ...Object.entries(SetLabels).flatMap(([key, value]) => ['--label-add', `${key}=${value}`]),
  ...RemoveLabels.flatMap((key) => ['--label-rm', key]),
  ...ClosePorts.flatMap((port) => ['--publish-rm', String(port)]),
  Spec.Name,
];

/**
 * The preview, command and request that all changes of a name share.
 * @param {(values: Values) => Api.Service} serviceOf
 * @param {(values: Values) => Change} changeOf
 * @returns {Pick<Action, 'onOpen' | 'isReady' | 'preview' | 'command' | 'run'>}
 */
function nameChange(serviceOf, changeOf) {
  let openedAt = 0;
  /** @param {Values} values */
  const preview = (values) =>
    query(`name ${openedAt} ${JSON.stringify(values)}`, () => loadPreview(serviceOf(values), changeOf(values)), PREVIEW_MAX_AGE_MILLIS);
  return {
    onOpen: () => { openedAt = Date.now(); },
    isReady: (values) => preview(values).data !== undefined,
    preview: (values) => whenLoaded(preview(values), (data) => describe(serviceOf(values), data)),
    command: (values) => {
      const { data } = preview(values);
      return data ? skepCommand(commandFor(serviceOf(values), data)) : '';
    },
    run: async (values, report) => {
      const shown = preview(values).data;
      const current = await loadPreview(serviceOf(values), changeOf(values));
      if (JSON.stringify(current) !== JSON.stringify(shown)) {
        throw new Error('The service has changed meanwhile. Check the new preview, and confirm again.');
      }
      const commands = [commandFor(serviceOf(values), current)];
      await runCommands(commands, (await previewCommands(commands)).Fingerprint, report);
      if (denialReason(ADMIN_ONLY) === '') {
        const { Pending, Certificates } = await get('skep/pending/proxy');
        Pending.forEach(({ Node, Reason }) => report(`Not in effect on ${Node} yet: ${Reason}`));
        Certificates.forEach(({ Name, Reason }) => report(`No certificate for ${Name} yet: ${Reason}`));
      }
      return 'Done.';
    },
  };
}

/**
 * @param {Api.ProxyRoute | undefined} route supplies the initial values
 * @returns {Field[]}
 */
function loginFields(route) {
  const required = route?.Options.includes('login');
  const entry = proxyStatus().data?.Exposure?.find(({ Address }) => Address === route?.URL);
  const when = (/** @type {Values} */ { login }) => login !== '';
  return [
    { name: 'login', label: 'Require a login', kind: 'checkbox', value: required ? 'true' : '' },
    { name: 'users', label: 'Users', value: entry?.Users.join(',') ?? '', help: 'Separated by commas. Empty admits all users.', when },
    { name: 'exempt', label: 'Skip the login on the LAN', kind: 'checkbox', value: required && entry?.LAN === 'anyone' ? 'true' : '', when },
  ];
}

/** @param {Values} values */
const settings = ({ port, access, login, users, exempt }) =>
  ({ port, access, login: login ? users || 'all' : 'none', exempt: login && exempt ? 'lan' : 'none' });

/** @param {string} value */
const portField = (value) =>
  ({ name: 'port', label: 'HTTP port in the container', value, attributes: { inputmode: 'numeric', placeholder: 'its current or published port' } });

/**
 * Returns nothing while the proxy is off.
 * @param {{name: string, services: Api.Service[]}} [app] absent if the dialog offers all services
 * @returns {Action | false}
 */
export function addName(app) {
  const proxy = proxyStatus().data;
  const services = (app?.services ?? [...cluster.services.values()]).filter((each) => !isJob(each)).sort((a, b) => compareText(a.Spec.Name, b.Spec.Name));
  if (!proxy?.Enabled || services.length === 0) {
    return false;
  }
  const likely = (app && (services.find((each) => routesOf(each).length > 0) ?? services.find((each) => each.Endpoint?.Ports?.length))) ?? services[0];
  const choice = { name: 'id', label: 'Service', value: likely.ID, options: () => services.map(({ ID, Spec }) => ({ value: ID, label: Spec.Name })) };
  return {
    label: 'Add a name',
    subject: `to ${app?.name ?? 'a service'}`,
    permission: app ? `service update ${likely.ID}` : ADMIN_ONLY,
    fields: [
      { ...choice, when: () => !app || services.length > 1 },
      { name: 'name', label: 'Name', value: '' },
      portField(''),
      { name: 'access', label: 'Reachable from', value: '', options: choices({ '': 'The default for this name', ...CLIENTS }) },
      ...loginFields(app && routesOf(likely).find(({ Path }) => !Path)),
    ],
    validate: ({ name }) => !/\.[^.]/.test(name) && `Enter a DNS name, such as photos.${proxy.LANDomain || 'example.org'}.`,
    ...nameChange(({ id }) => services.find((each) => each.ID === id) ?? likely, (values) => {
      const [host, ...path] = values.name.replace(/^https?:\/\//, '').split('/');
      return { host, path: ['', ...path].join('/'), ...settings(values) };
    }),
  };
}

/**
 * @param {Api.ProxyRoute} route
 * @returns {Action[]} none for a device or the dashboard
 */
export function nameActions(route) {
  const service = cluster.services.get(route.ServiceID);
  if (!service) {
    return [];
  }
  const name = { host: route.Host, path: route.Path };
  const common = { permission: `service update ${service.ID}` };
  const fields = [{ name: 'access', label: 'Reachable from', value: route.Access, options: choices(CLIENTS) }, ...loginFields(route), portField('')];
  /** @type {Values} */
  const initial = settings(Object.fromEntries(fields.map((field) => [field.name, field.value])));
  /** @param {Values} values */
  const edited = (values) => Object.fromEntries(Object.entries(settings(values)).filter(([key, value]) => value !== initial[key]));
  return [
    { ...common, label: 'Change access', subject: `to ${route.Host}${route.Path}`, fields, ...nameChange(() => service, (values) => ({ ...name, ...edited(values) })) },
    { ...common, label: 'Remove name', subject: route.Host + route.Path, destructive: true, ...nameChange(() => service, () => ({ ...name, remove: true })) },
  ];
}
