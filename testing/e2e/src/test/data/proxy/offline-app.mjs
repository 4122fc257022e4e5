// An app whose service worker serves every page from its cache. Its page calls an API at its own name and at api.home.
import http from 'node:http';
import process from 'node:process';

const page = `<!doctype html><title>Notes</title><link rel="manifest" href="/manifest.json"><body><script type="module">
const show = (text) => document.body.append(text + '; ');
const call = (url, options) => fetch(url, options).then((response) => response.text(), String);
show('at ' + location.href);
show('own: ' + await call('/user'));
show('second: ' + await call('https://api.home:' + location.port + '/user', { method: 'PUT', credentials: 'include', headers: { 'X-App': '1' } }));
await navigator.serviceWorker.register('/worker.js');
</script>`;

const worker = `
const store = async () => (await caches.open('pages')).put('/', new Response(await (await fetch('/')).text() + 'from the cache; ', { headers: { 'Content-Type': 'text/html' } }));
addEventListener('install', (event) => event.waitUntil(store().then(() => skipWaiting())));
addEventListener('activate', (event) => event.waitUntil(clients.claim()));
addEventListener('fetch', (event) => event.respondWith(
  event.request.mode === 'navigate' ? caches.match('/') : event.request.url.endsWith('/worker-name') ? new Response('the app') : fetch(event.request)));`;

http.createServer(({ url, headers }, response) => {
  const [type, body] = {
    '/worker.js': ['text/javascript', worker],
    '/manifest.json': ['application/json', '{"name": "Offline notes", "start_url": "/"}'],
    '/user': ['text/plain', headers['remote-user']],
  }[url] ?? ['text/html', page];
  response.writeHead(200, { 'Content-Type': type, 'Access-Control-Allow-Origin': headers.origin ?? '', 'Access-Control-Allow-Credentials': 'true' }).end(body);
}).listen(3000);
process.on('SIGTERM', () => process.exit(0));
