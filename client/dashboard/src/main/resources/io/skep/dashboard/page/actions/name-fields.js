// What the dialogs for the names of stacks and of projects share.

import { get } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { proxyStatus } from '../state/proxy.js';
import { choices, noticeLines } from './forms.js';

/** @typedef {import('../ui/action-dialog.js').Action} Action */
/** @typedef {import('../ui/action-dialog.js').Field} Field */
/** @typedef {import('../ui/action-dialog.js').Values} Values */
/** @typedef {Api.Get<'services/ID/name-change'>} Preview */
/** @typedef {NonNullable<Api.Paths['/skep/services/{id}/name-change']['get']['parameters']['query']>} Change */

const CLIENTS = { lan: 'Only the LAN', public: 'The LAN and the internet' };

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
 * @param {Api.ProxyRoute | undefined} route supplies the initial login
 * @returns {Field[]}
 */
export const newNameFields = (route) => [
  { name: 'name', label: 'Name', value: '' },
  portField(''),
  { name: 'access', label: 'Reachable from', value: 'lan', options: choices(CLIENTS) },
  ...loginFields(route),
];

/** @param {Values} values */
export const invalidName = ({ name }) => !/\.[^.]/.test(name) && `Enter a DNS name, such as photos.${proxyStatus().data?.LANDomain || 'example.org'}.`;

/**
 * @param {Values} values
 * @returns {Change}
 */
export function newName(values) {
  const [host, ...path] = values.name.replace(/^https?:\/\//, '').split('/');
  return { host, path: ['', ...path].join('/'), ...settings(values) };
}

/**
 * Returns the actions that change and remove a route.
 * @param {Api.ProxyRoute} route
 * @param {string} permission
 * @param {(changeOf: (values: Values) => Change) => Pick<Action, 'preview' | 'run'>} apply
 * @returns {Action[]}
 */
export function routeChanges(route, permission, apply) {
  const name = { host: route.Host, path: route.Path };
  const fields = [{ name: 'access', label: 'Reachable from', value: route.Access, options: choices(CLIENTS) }, ...loginFields(route), portField('')];
  /** @type {Values} */
  const initial = settings(Object.fromEntries(fields.map((field) => [field.name, field.value])));
  /** @param {Values} values */
  const edited = (values) => Object.fromEntries(Object.entries(settings(values)).filter(([key, value]) => value !== initial[key]));
  return [
    { permission, label: 'Change access', subject: `to ${route.Host}${route.Path}`, fields, ...apply((values) => ({ ...name, ...edited(values) })) },
    { permission, label: 'Remove name', subject: route.Host + route.Path, destructive: true, ...apply(() => ({ ...name, remove: true })) },
  ];
}

/** @param {Preview} preview */
export const exposureChanges = ({ ExposureChanges }) => [
  ExposureChanges.length === 0 && h('p', {}, 'Access stays as it is.'),
  ExposureChanges.map(({ Address, Before, After }) => h('p', {}, `${Address}: ${Before || 'closed'} → `, h('b', {}, After || 'closed'))),
];

/** @param {Preview} preview */
export const nameWarnings = ({ Widenings, Warnings }) => [noticeLines('critical', Widenings), noticeLines('warning', Warnings)];

/** @param {(line: string) => void} report */
export async function awaitProxies(report) {
  const { Pending, Certificates } = await get('skep/pending/proxy');
  Pending.forEach(({ Node, Reason }) => report(`Not in effect on ${Node} yet: ${Reason}`));
  Certificates.forEach(({ Name, Reason }) => report(`No certificate for ${Name} yet: ${Reason}`));
}
