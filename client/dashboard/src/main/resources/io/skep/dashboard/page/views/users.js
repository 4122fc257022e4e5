// The people who have access, and their credentials.

import { call, get, post } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { shellQuote } from '../lib/format.js';
import { poll } from '../lib/query.js';
import { ADMIN_ONLY, currentUser } from '../state/permissions.js';
import { actionBar, actionButtons } from '../ui/action-dialog.js';
import { card, code, commandLine, empty, pageHeader, quiet, relativeTime, whenLoaded } from '../ui/components.js';
import { qrCode } from '../ui/qr-code.js';
import { table } from '../ui/table.js';

/** @typedef {import('../ui/action-dialog.js').Action} Action */
/** @typedef {import('../ui/action-dialog.js').Field} Field */
/** @typedef {Api.Item<Api.Get<'users'>>} Credential */
/** @typedef {Api.Item<Api.Get<'people'>>} Person */
/** @typedef {Person['DefaultRole']} Role */

const NANOS_PER_DAY = 86_400e9;

/** The certificate of "skep cluster apply", which restores its role. */
const OWNER = 'cluster-admin';

const ALL = 'all';

/** @type {Record<string, string>} */
const ROLES = {
  guest: 'opens apps behind the login, but not this dashboard',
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
 * @param {string} flag
 * @param {string[]} values
 */
const flags = (flag, values) => values.filter(Boolean).map((value) => ` ${flag} ${shellQuote(value)}`).join('');

/**
 * Returns the apps that a dialog names; none for all.
 * @param {Record<string, string>} values
 */
const appsOf = ({ role, stacks }) => (role === 'admin' || stacks.trim() === ALL ? [] : words(stacks));

/** @param {Record<string, string>} values */
const noApps = ({ role, stacks }) => role !== 'admin' && words(stacks).length === 0 && `Name the apps, or enter ${ALL}.`;

/** @param {Record<string, string>} values */
const describeRole = (values) => `The role ${values.role} ${ROLES[values.role]}. It applies to ${appsOf(values).join(', ') || 'all apps, also future ones'}.`;

/** @param {Role} role */
function roleText({ Role, Stacks = [], Labels = [], Nodes = [], Allowed = [] }) {
  const scope = [...Stacks, ...Labels, ...Nodes].join(', ');
  return `${Role}${scope && ` of ${scope}`}${Allowed.length > 0 ? ` with ${Allowed.join(', ')}` : ''}`;
}

/**
 * Returns the role that a new passkey inherits, unless the user has several, or one that a passkey cannot have.
 * @param {Person} person
 * @returns {Role | undefined}
 */
function soleRole({ Roles, DefaultRole }) {
  const [role = { ...DefaultRole, Role: 'guest' }, ...others] = Roles;
  return others.length === 0 && !role.Labels?.length && !role.Nodes?.length ? role : undefined;
}

/**
 * @param {Role} [current]
 * @returns {Field[]}
 */
const roleFields = (current) => [
  { name: 'role', label: 'Role', value: current?.Role ?? 'guest', options: () => Object.keys(ROLES).map((value) => ({ value, label: value })) },
  { name: 'stacks', label: 'Apps', value: current ? current.Stacks?.join(', ') || ALL : '', attributes: { placeholder: `such as photos, notes; or ${ALL}` } },
];

/** @type {Field[]} */
const PASSKEY_FIELDS = [
  { name: 'device', label: 'Device', value: '', attributes: { placeholder: 'optional, such as phone' } },
  { name: 'days', label: 'Days between logins', value: '1', attributes: { type: 'number', min: 1, max: 90 } },
];

/** @param {string} days */
const invalidDays = (days) => !/^([1-9]|[1-8]\d|90)$/.test(days) && 'Enter 1 to 90 days.';

const noAddress = () => poll('skep/dashboard').data?.URL === '' && 'Passkeys need a lasting address. See: skep dashboard up';

const pendingNodes = async () => (await get('skep/pending/access')).Pending.map(({ Node }) => ` Still pending on ${Node}.`).join('');

/**
 * @param {string} user
 * @param {Role} role
 * @param {Record<string, string>} values
 */
async function createInvitation(user, { Role, Stacks, Allowed }, { device, days }) {
  const created = await post('skep/dashboard/logins', { User: user, Role, Stacks, AllApps: !Stacks?.length, Allowed, Name: device, SessionLifetime: Number(days) * NANOS_PER_DAY });
  links.set(created.ID, created);
  return `Invited ${user}.`;
}

/**
 * @param {Person[]} people
 * @returns {Action}
 */
const invite = (people) => ({
  label: 'Invite',
  subject: 'a user',
  permission: ADMIN_ONLY,
  unavailable: noAddress(),
  fields: [{ name: 'user', label: 'Name', value: '' }, ...roleFields(), ...PASSKEY_FIELDS],
  validate: (values) => {
    const { user, days } = values;
    const known = people.find(({ Name }) => Name.toLowerCase() === user.toLowerCase());
    if (known) {
      return `${known.Name} is already a user. Use "Add passkey" in the list.`;
    }
    return user ? noApps(values) || invalidDays(days) : 'Enter a name.';
  },
  preview: (values) => h('p', {}, `Creates a link with which ${values.user} sets up a passkey. ${describeRole(values)}`),
  command: ({ user, role, stacks, device, days }) =>
    `skep user invite ${shellQuote(user)} --role ${role}${flags('--app', appsOf({ role, stacks })) || (role === 'admin' ? '' : ' --all-apps')}${flags('--name', [device])} --session ${days}d`,
  run: (values) => createInvitation(values.user, { Role: values.role, Stacks: appsOf(values), Allowed: [] }, values),
});

/**
 * @param {Person} person
 * @returns {Action}
 */
function addPasskey(person) {
  const role = soleRole(person) ?? person.DefaultRole;
  return {
    label: 'Add passkey',
    subject: `for ${person.Name}`,
    permission: ADMIN_ONLY,
    unavailable: noAddress() || (!soleRole(person) && 'First give this user one role.'),
    fields: PASSKEY_FIELDS,
    validate: ({ days }) => invalidDays(days),
    preview: () => h('p', {}, `Creates a link with which ${person.Name} sets up a passkey, as ${roleText(role)}.`),
    command: ({ device, days }) => `skep user invite ${shellQuote(person.Name)}${flags('--name', [device])} --session ${days}d`,
    run: (values) => createInvitation(person.Name, role, values),
  };
}

/**
 * @param {Person} person
 * @returns {Action}
 */
const changeRole = (person) => ({
  label: 'Change role',
  subject: `of ${person.Name}`,
  permission: ADMIN_ONLY,
  fields: [
    ...roleFields(soleRole(person)),
    { name: 'allowed', label: 'Further permissions', value: soleRole(person)?.Allowed?.join(', ') ?? '', attributes: { placeholder: 'none' } },
  ],
  validate: noApps,
  preview: (values) => h('p', {}, `Applies to all passkeys of ${person.Name}, and to all files while access control is enabled. ${describeRole(values)}`),
  command: ({ role, stacks, allowed }) => `skep user role ${shellQuote(person.Name)} ${role}${flags('--app', appsOf({ role, stacks }))}${flags('--allow', words(allowed))}`,
  run: async ({ role, stacks, allowed }) => {
    await post(`skep/users/${encodeURIComponent(person.Name)}/role`, { Role: role, Stacks: appsOf({ role, stacks }), Allowed: words(allowed) });
    return `${person.Name} is now ${role}.${await pendingNodes()}`;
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
    options: () => [{ value: user, label: 'all' }, ...credentials.map(({ ID, Type, Name }) => ({ value: ID, label: `${Type} ${ID.slice(0, 8)} ${Name ?? ''}` }))],
  }],
  preview: () => h('p', {}, 'Ends this access for good, and closes its open connections.', currentUser().data?.Name === `dashboard:${user}` && ' You are logged in as this user.'),
  command: ({ target }) => `skep user rm ${shellQuote(target)}`,
  run: async ({ target }) => {
    await call('DELETE', `skep/users/${encodeURIComponent(target)}`);
    return `Revoked ${target}.${await pendingNodes()}`;
  },
});

/** @param {Credential} credential */
const describe = ({ ID, Name, Type, Roles, Scope, LastUsedAt }) =>
  h('div', {}, code(Name ?? ID.slice(0, 8)), ' ', Type, Roles.length > 0 && ` as ${Roles.join(', ')}`, Scope.length > 0 && ` for ${Scope.join(', ')}`, ' ',
    Type !== 'invitation' && quiet(LastUsedAt ? ['used ', relativeTime(LastUsedAt)] : 'no recorded use'));

/** @param {Credential} credential */
function invitationCard({ ID, User, Type }) {
  const created = Type === 'invitation' && links.get(ID);
  return created && card(`Invitation for ${User}`, h('div', { class: 'invitation' },
    created.RootURL && h('div', { class: 'prose' },
      h('h3', {}, 'On a new device, first install the root certificate'),
      qrCode(created.RootURL, 'the root certificate'),
      h('p', {}, 'Scan this code, or open ', code(created.RootURL), '. Its SHA-256 fingerprint is ', code(created.RootFingerprint), '.')),
    h('div', { class: 'prose' },
      h('h3', {}, 'Open the invitation'),
      qrCode(created.URL, 'the invitation'),
      h('p', {}, 'Scan this code, or send the link privately. It works once, for anyone who has it, and expires in an hour.'),
      commandLine(created.URL))));
}

/** @param {Person[]} people */
const userCards = (people) => [
  people.flatMap(({ Credentials }) => Credentials).map(invitationCard),
  card('', table({
    label: 'Users',
    rows: people,
    key: ({ Name }) => Name,
    whenEmpty: ['No users yet. Invite one, or give access to the command line with ', code('skep user add'), '.'],
    columns: [
      { title: 'User', cell: ({ Name }) => Name },
      { title: 'Role', cell: ({ Roles }) => Roles.map(roleText).join(' and ') || 'guest' },
      { title: 'Credentials', cell: ({ Credentials, Rules }) => (Credentials.length > 0 ? h('div', {}, Credentials.map(describe)) : quiet(Rules.length > 0 ? 'any certificate of this name' : 'none')) },
      { title: 'Actions', style: 'buttons', cell: (person) => (person.Name === OWNER ? quiet('the owner') : actionButtons([addPasskey(person), changeRole(person), revoke(person.Name, person.Credentials)])) },
    ],
  })),
];

export default function usersPage() {
  const isAdmin = currentUser().data?.Role === 'admin';
  return [
    pageHeader({ title: 'Users', actions: isAdmin && actionBar([invite(poll('skep/people').data ?? [])]) }),
    whenLoaded(currentUser(), () => (isAdmin ? whenLoaded(poll('skep/people'), userCards) : card('', empty('Only administrators see the users.')))),
  ];
}
