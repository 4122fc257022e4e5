// Responds with 200 until it gets a signal: with 500 after SIGUSR2, and not at all after SIGHUP. SIGQUIT closes its port,
// and SIGINT repairs it. The variable STATUS replaces the 200.
import http from 'node:http';
import process from 'node:process';

const usual = Number(process.env.STATUS ?? 200);
let status = usual;
const server = http.createServer((request, response) => {
  process.stdout.write(`${request.method} ${request.url} ${request.headers['user-agent']}\n`);
  if (status) {
    response.writeHead(status).end('moody');
  }
}).listen(3000);

process.on('SIGUSR2', () => (status = 500));
process.on('SIGHUP', () => (status = 0));
process.on('SIGQUIT', () => server.close().listen(3001));
process.on('SIGINT', () => {
  status = usual;
  server.closeAllConnections();
  server.close().listen(3000);
});
process.on('SIGTERM', () => process.exit(0));
