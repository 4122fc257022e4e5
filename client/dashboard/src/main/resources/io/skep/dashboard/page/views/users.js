// The people who have access, and their invitations.

import { call, get, post } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { shellQuote } from '../lib/format.js';
import { poll } from '../lib/query.js';
import { ADMIN_ONLY, currentUser } from '../state/permissions.js';
import { actionBar, actionButtons } from '../ui/action-dialog.js';
import { card, code, commandLine, empty, pageHeader, quiet, whenLoaded } from '../ui/components.js';
import { table } from '../ui/table.js';

/** @typedef {import('../ui/action-dialog.js').Action} Action */
/** @typedef {Api.Item<Api.Get<'users'>>} Credential */

const NANOS_PER_DAY = 86_400e9;

/** @type {Record<string, string>} */
const ROLES = {
  guest: 'opens the apps behind the login, but not this dashboard',
  viewer: 'sees services and their logs',
  operator: 'deploys and changes services, and opens shells in them',
  admin: 'can do everything, as root on every node',
};

/**
 * The links of this page's invitations, by ID. The cluster stores only their hashes.
 * @type {Map<string, {URL: string, RootURL?: string, RootFingerprint?: string}>}
 */
const links = new Map();

/** @param {string} text */
const words = (text) => text.split(/[,\s]+/).filter(Boolean);

/**
 * @param {boolean} noAddress
 * @returns {Action}
 */
const invite = (noAddress) => ({
  label: 'Invite',
  subject: 'a user',
  permission: ADMIN_ONLY,
  unavailable: noAddress && 'Passkeys need a lasting address. See: skep dashboard up',
  fields: [
    { name: 'user', label: 'Name', value: '' },
    { name: 'role', label: 'Role', value: 'guest', options: () => Object.keys(ROLES).map((value) => ({ value, label: value })) },
    { name: 'stacks', label: 'Stacks of a viewer or operator', value: '', attributes: { placeholder: 'all' } },
    { name: 'days', label: 'Days between logins', value: '1', attributes: { type: 'number', min: 1, max: 90 } },
  ],
  validate: ({ user, days }) => (user ? !/^([1-9]|[1-8]\d|90)$/.test(days) && 'Enter 1 to 90 days.' : 'Enter a name.'),
  preview: ({ user, role }) => h('p', {}, `Creates a link with which ${user} sets up a passkey. The role ${role} ${ROLES[role]}.`),
  command: ({ user, role, stacks, days }) =>
    `skep dashboard invite ${shellQuote(user)} --role ${role}${words(stacks).map((stack) => ` --stack ${shellQuote(stack)}`).join('')} --session ${days}d`,
  run: async ({ user, role, stacks, days }) => {
    const created = await post('skep/dashboard/logins', { User: user, Role: role, Stacks: words(stacks), SessionLifetime: Number(days) * NANOS_PER_DAY });
    links.set(created.ID, created);
    return `Invited ${user}.`;
  },
});

/**
 * @param {string} user
 * @param {Credential[]} credentials of that user
 * @returns {Action}
 */
const revoke = (user, credentials) => ({
  label: 'Revoke',
  subject: user,
  permission: ADMIN_ONLY,
  destructive: true,
  fields: [{
    name: 'target',
    label: 'Access to revoke',
    value: user,
    options: () => [{ value: user, label: 'all' }, ...credentials.map(({ ID, Type, Scope }) => ({ value: ID, label: `${Type} ${ID.slice(0, 8)} ${Scope.join(', ')}` }))],
  }],
  preview: () => h('p', {}, 'Ends this access for good, and closes its open connections.', currentUser().data?.Name === `dashboard:${user}` && ' You are logged in as this user.'),
  command: ({ target }) => `skep user rm ${shellQuote(target)}`,
  run: async ({ target }) => {
    await call('DELETE', `skep/users/${encodeURIComponent(target)}`);
    const { Pending } = await get('skep/pending/access');
    return `Revoked ${target}.${Pending.map(({ Node }) => ` Still pending on ${Node}.`).join('')}`;
  },
});

/** @param {Credential} credential */
const describe = ({ ID, Type, Roles, Scope }) =>
  h('div', {}, Type, Roles.length > 0 && ` as ${Roles.join(', ')}`, Scope.length > 0 && ` for ${Scope.join(', ')}`, ' ', quiet(code(ID.slice(0, 8))));

/** @param {Credential} credential */
function invitationCard({ ID, User, Type }) {
  const created = Type === 'invitation' && links.get(ID);
  return created && card(`Invitation for ${User}`, h('div', { class: 'prose invitation' },
    h('p', {}, 'Send this link privately. It works once, for anyone who has it, and expires in an hour.'),
    commandLine(created.URL),
    created.RootURL && h('p', {}, 'On a new device, first open ', code(created.RootURL), ' and install the root certificate (SHA-256 ', code(created.RootFingerprint), ').')));
}

/** @param {Credential[]} credentials */
const userCards = (credentials) => [
  credentials.map(invitationCard),
  card('', table({
    label: 'Users',
    rows: [...Map.groupBy(credentials, ({ User }) => User)],
    key: ([user]) => user,
    whenEmpty: ['No users yet. Invite one, or give access to the command line with ', code('skep user add'), '.'],
    columns: [
      { title: 'User', cell: ([user]) => user },
      { title: 'Access', cell: ([, own]) => h('div', {}, own.map(describe)) },
      { title: 'Actions', style: 'buttons', cell: ([user, own]) => actionButtons([revoke(user, own)]) },
    ],
  })),
];

export default function usersPage() {
  const isAdmin = currentUser().data?.Role === 'admin';
  return [
    pageHeader({ title: 'Users', actions: isAdmin && actionBar([invite(poll('skep/dashboard').data?.URL === '')]) }),
    whenLoaded(currentUser(), () => (isAdmin ? whenLoaded(poll('skep/users'), userCards) : card('', empty('Only administrators see the users.')))),
  ];
}
