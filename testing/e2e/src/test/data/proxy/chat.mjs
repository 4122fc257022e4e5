// socket.io behind the proxy. usage: chat.mjs MODULES [ADDRESS...]
// Without addresses it is the server. With them it opens 30 sessions at each, five without a cookie, and prints their tasks.
import { createRequire } from 'node:module';
import https from 'node:https';
import os from 'node:os';
import process from 'node:process';

const [modules, ...addresses] = process.argv.slice(2);
const load = createRequire(`${modules}/`);
// On a busy machine, the TLS handshakes of 30 sessions can outlast the defaults: 20 s to connect, and 10 s to upgrade.
const HANDSHAKES_MILLIS = 60_000;

async function session(address, slot) {
  const lookup = (_, options, found) => (options.all ? found(null, [{ address, family: 4 }]) : found(null, address, 4));
  const socket = load('socket.io-client')('https://chat.home', {
    agent: new https.Agent({ lookup }),
    extraHeaders: slot ? { Cookie: `skep-sticky=${slot}` } : {},
    forceNew: true,
    reconnection: false,
    timeout: HANDSHAKES_MILLIS,
  });
  await new Promise((resolve, reject) => {
    socket.on('connect_error', reject).on('disconnect', reject);
    socket.io.engine.on('upgrade', resolve);
  });
  const task = await socket.emitWithAck('task');
  socket.close();
  return task;
}

if (addresses.length === 0) {
  const { Server } = load('socket.io');
  new Server(3001, { upgradeTimeout: HANDSHAKES_MILLIS }).on('connection', (socket) => socket.on('task', (reply) => reply(os.hostname())));
  await import('./app.mjs');
}
for (const address of addresses) {
  const tasks = await Promise.all(Array.from({ length: 30 }, (_, i) => session(address, i < 5 ? 0 : i)));
  process.stdout.write(`${tasks.join(' ')}\n`);
}
