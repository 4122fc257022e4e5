// The entry point of the login page. The location's fragment is an invitation, or the route to return to.

import { byId, h, render } from './lib/dom.js';
import { capitalize, errorMessage } from './lib/format.js';
import { createPasskey, logInWithPasskey, readInvitation } from './lib/passkeys.js';
import { code, notice } from './ui/components.js';

const token = /^#invitation=(.+)/.exec(location.hash)?.[1] ?? '';

/** @type {{invitation?: Api.Invitation, problem: string, busy: boolean}} */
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
  location.replace(`./${token ? '' : location.hash}`);
}

/** @param {Partial<typeof state>} change */
function update(change) {
  const { invitation, problem, busy } = Object.assign(state, change);
  render(byId('login'), [
    h('img', { src: 'icon.svg', alt: '', width: 48, height: 48 }),
    h('h1', {}, invitation ? `Welcome, ${invitation.User}` : 'Log in to Skep'),
    h('p', { class: 'quiet' }, invitation
      ? ['You are invited to ', h('b', {}, location.hostname), ` as ${invitation.Role}. A passkey logs you in with your fingerprint, face or PIN.`]
      : location.hostname),
    h('button', { type: 'button', class: 'primary', 'aria-disabled': String(busy), onclick: () => attempt(logIn) },
      invitation ? 'Create a passkey' : 'Log in with a passkey'),
    problem && notice('critical', problem),
    !invitation && h('small', {}, 'No passkey yet? Ask an administrator to run ', code('skep dashboard invite'), '.'),
  ]);
}

addEventListener('hashchange', () => location.reload());
update({});
if (token) {
  attempt(async () => update({ invitation: await readInvitation(token) }));
}
