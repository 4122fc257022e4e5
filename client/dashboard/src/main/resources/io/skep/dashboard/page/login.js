// The entry point of the login page. With an app's request in the query, the fragment is the app's, and stays in the browser.
// Otherwise the fragment is an invitation, or the route to return to.

import { ApiError, login } from './lib/api.js';
import { byId, h, render } from './lib/dom.js';
import { capitalize, errorMessage } from './lib/format.js';
import { createPasskey, logInWithPasskey, readInvitation } from './lib/passkeys.js';
import { breakable, code, notice } from './ui/components.js';

const app = /^\?app=([\w.-]+):(\w+):(.*)/.exec(location.search);
const token = app ? '' : /^#invitation=(.+)/.exec(location.hash)?.[1] ?? '';
// The proxy sends a client here that may log in, but not use the dashboard.
const onlyApps = location.search === '?apps';

/** @typedef {{User: string, Guest: boolean, Apps: string[]}} Self */

/** @type {{invitation?: Api.Invitation, self?: Self, refused?: boolean, problem: string, busy: boolean}} */
const state = { problem: '', busy: false };

/**
 * Browsers do not tell a page why they refused.
 * @param {unknown} error
 */
const describe = (error) => (error instanceof DOMException
  ? `The browser provided no passkey (${error.name}). Unless you cancelled, check that this device has a screen lock and trusts this site's certificate.`
  : capitalize(errorMessage(error)));

/** @param {() => Promise<unknown>} step */
async function attempt(step) {
  if (!state.busy) {
    update({ busy: true, problem: '' });
    update({ busy: false, problem: await step().then(() => '', describe) });
  }
}

async function logIn() {
  if (!('PublicKeyCredential' in window)) {
    throw new Error('This browser does not support passkeys. Open the link in another one.');
  }
  await (state.invitation ? createPasskey(token) : logInWithPasskey());
  await resume();
  if (!app && !state.self) {
    location.replace(`./${token ? '' : location.hash}`);
  } else if (token) {
    history.replaceState(null, '', 'login.html');
  }
}

/** With a session, returns to the app that asked for it, or shows the user's apps. */
async function resume() {
  /** @type {Self | undefined} */
  const self = await login('self', {}).catch((error) => {
    if (!(error instanceof ApiError && error.status === 401)) {
      throw error;
    }
  });
  update({ self: app || onlyApps || self?.Guest ? self : undefined, invitation: undefined });
  if (self && app) {
    try {
      location.replace((await login('app', { Host: app[1], State: app[2], Path: app[3] })).URL + location.hash);
    } catch (error) {
      if (!(error instanceof ApiError && error.status === 403)) {
        throw error;
      }
      update({ refused: true });
    }
  }
}

const logOut = () => login('logout', {}).then(() => location.reload());

/** @param {Self} self */
const appList = ({ User, Apps }) => [
  h('h1', {}, breakable(state.refused ? `No access to ${app?.[1]}` : `Logged in as ${User}`)),
  state.refused && h('p', {}, 'You are logged in as ', h('b', {}, User), '. Ask the administrator of this app for access.'),
  Apps.length > 0 && h('h2', {}, 'Your apps'),
  state.problem && notice('critical', state.problem),
  Apps.length
    ? h('ul', { 'aria-label': 'Your apps' }, Apps.map((url) => h('li', {}, h('a', { href: url }, url.replace('https://', '')))))
    : h('p', { class: 'quiet' }, 'No apps to list yet.'),
  h('button', { type: 'button', onclick: () => attempt(logOut) }, 'Log out'),
];

/** @param {Partial<typeof state>} change */
function update(change) {
  const { invitation, self, problem, busy } = Object.assign(state, change);
  const logo = h('img', { src: 'icon.svg', alt: '', width: 48, height: 48 });
  render(byId('login'), self ? [logo, appList(self)] : [
    logo,
    h('h1', {}, invitation ? `Welcome, ${invitation.User}` : breakable(`Log in to ${app?.[1] ?? 'Skep'}`)),
    h('p', { class: 'quiet' }, invitation
      ? ['You are invited to ', h('b', {}, location.hostname), ` as ${invitation.Role}. A passkey logs you in with your fingerprint, face or PIN.`]
      : location.hostname),
    h('button', { type: 'button', class: 'primary', 'aria-disabled': String(busy), onclick: () => attempt(logIn) },
      invitation ? 'Create a passkey' : 'Log in with a passkey'),
    problem && notice('critical', problem),
    !invitation && h('small', {}, 'No passkey yet? Ask an administrator to run ', code('skep user invite'), '.'),
  ]);
}

addEventListener('hashchange', () => location.reload());
update({});
attempt(token ? async () => update({ invitation: await readInvitation(token) }) : resume);
