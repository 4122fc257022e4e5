// The application of bin/trial owner-faults --faults, on port 3000. The file in its argument names its present behaviour.
import { createHash } from 'node:crypto';
import { Resolver } from 'node:dns/promises';
import { readFileSync, writeFileSync } from 'node:fs';
import http from 'node:http';
import net from 'node:net';
import process from 'node:process';
import { setInterval, setTimeout } from 'node:timers';

const mode = () => readFileSync(process.argv[2], 'utf8');
const block = (millis) => Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, millis);

// Only /page needs packets of full size. The client looks for the last word.
const ok = (response) => response.end(`${'.'.repeat(response.req.url === '/page' ? 20_000 : 0)}complete`);
const status = (code, headers) => (response) => response.writeHead(code, headers).end();
const after = (seconds) => (response) => setTimeout(ok, seconds * 1000, response);
const at = (path, special) => (response) => (response.req.url === path ? special : ok)(response);
const needs = (work) => at('/page', (response) => work().then(() => ok(response), () => status(500)(response)));

// Like Transmission, but it locks everybody out much sooner.
let failedLogins = 0;
function countLogins(response) {
  failedLogins += response.req.headers.authorization ? 0 : 1;
  return (failedLogins > 12 ? status(403) : response.req.headers.authorization ? ok : status(401))(response);
}

const behaviours = {
  error: status(500),
  unavailable: status(503),
  hang: () => {},
  reset: (response) => response.socket.resetAndDestroy(),
  garbage: (response) => response.socket.end('SSH-2.0-OpenSSH\r\n'),
  stall: (response) => response.writeHead(200, { 'Content-Length': 100 }).flushHeaders(),
  truncated: (response) => response.socket.end('HTTP/1.1 200 OK\r\nContent-Length: 5000\r\n\r\nonly nineteen bytes'),
  'redirect-loop': (response) => status(302, { Location: response.req.url })(response),
  crash: status(503),
  'counts-logins': countLogins,
  'first-replica-error': process.env.SLOT === '1' ? status(500) : ok,
  'page-error': at('/page', status(500)),
  resolve: needs(() => new Resolver({ timeout: 3000, tries: 1 }).resolve4('api.example')),
  write: needs(async () => writeFileSync(`/data/${Date.now()}`, '.'.repeat(100_000))),
  'root-401': at('/', status(401, { 'WWW-Authenticate': 'Basic realm="app"' })),
  'root-404': at('/', status(404)),
  'root-500': at('/', status(500)),
  'root-redirect': at('/', status(302, { Location: 'https://login.example/' })),
  'root-stream': at('/', (response) => response.writeHead(200, { 'Content-Type': 'text/event-stream' }).write(':\n\n')),
  'root-long-poll': at('/', after(45)),
  'websocket-or-close': (response) => response.destroy(),
  'get-only': (response) => (response.req.method === 'GET' ? ok : status(501))(response),
  'own-name-only': (response) => (response.req.headers.host?.endsWith('.home') ? ok(response) : response.destroy()),
  'long-poll': at('/page', after(45)),
  slow: after(15),
  'websocket-only': status(426),
};

const server = http.createServer((request, response) => (behaviours[mode()] ?? ok)(response));
server.on('upgrade', (request, socket) => {
  socket.on('error', () => socket.destroy());
  // HAProxy rejects a handshake without this proof (RFC 6455).
  const accept = createHash('sha1').update(`${request.headers['sec-websocket-key']}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`).digest('base64');
  socket.end(`HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: ${accept}\r\n\r\ncomplete`);
});
const debug = net.createServer((socket) => socket.destroy());
// Port 3001 is the same server, but it can accept a connection without reading from it.
const unread = [];
const raw = net.createServer({ pauseOnConnect: true }, (socket) => unread.push(socket.on('error', () => socket.destroy())));

function listen(listener, port, wanted) {
  if (wanted && !listener.listening) {
    listener.listen(port, '0.0.0.0');
  } else if (!wanted && listener.listening) {
    listener.close().closeAllConnections?.();
  }
}

const port = Number(process.env.PORT ?? 3000);
block(mode() === 'slow-start' ? 8000 : 0);
setInterval(() => {
  while (mode() === 'deadlock') {
    block(500);
  }
  if (mode() === 'crash' && process.uptime() > 3) {
    process.exit(1);
  }
  block(mode() === 'busy' ? 3000 : 0);
  listen(server, port, !['refuse', 'worker', 'worker-without-port'].includes(mode()));
  listen(raw, port + 1, server.listening);
  listen(debug, port + 2, mode() === 'worker');
  for (const socket of mode() === 'unread' ? [] : unread.splice(0)) {
    server.emit('connection', socket);
    socket.resume();
  }
}, 500);
process.on('SIGTERM', () => process.exit(0));
