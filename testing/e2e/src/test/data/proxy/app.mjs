// The application behind the proxy: HTTP/1.1 on port 3000, and a gRPC echo service on port 50051.
import { Buffer } from 'node:buffer';
import { createHash } from 'node:crypto';
import dgram from 'node:dgram';
import http from 'node:http';
import http2 from 'node:http2';
import https from 'node:https';
import process from 'node:process';

const server = http.createServer({ requestTimeout: 0, keepAliveTimeout: 600_000 }, (request, response) => {
  if (request.url === '/events') {
    response.writeHead(200, { 'Content-Type': 'text/event-stream' }).write('data: first\n\n');
    return;
  }
  let bytes = 0;
  request.on('data', (chunk) => (bytes += chunk.length));
  request.on('end', () => {
    const headers = Object.entries(request.headers).map(([name, value]) => `${name}: ${value}\n`);
    response.end(`app: ${process.env.APP}\npath: ${request.url}\nbytes: ${bytes}\n${headers.join('')}`);
  });
});

// Echoes short WebSocket messages.
server.on('upgrade', (request, socket) => {
  const key = `${request.headers['sec-websocket-key']}258EAFA5-E914-47DA-95CA-C5AB0DC85B11`;
  const accept = createHash('sha1').update(key).digest('base64');
  socket.write(`HTTP/1.1 101 Switching Protocols\r\nUpgrade: websocket\r\nConnection: Upgrade\r\nSec-WebSocket-Accept: ${accept}\r\n\r\n`);
  socket.on('error', () => socket.destroy());
  socket.on('end', () => socket.end());
  socket.on('data', (frame) => {
    const text = frame.subarray(6).map((byte, i) => byte ^ frame[2 + (i % 4)]);
    socket.write(Buffer.concat([Buffer.from([0x81, text.length]), text]));
  });
});

const grpc = http2.createServer().on('stream', (stream) => {
  stream.respond({ 'content-type': 'application/grpc' }, { waitForTrailers: true });
  stream.on('wantTrailers', () => stream.sendTrailers({ 'grpc-status': '0' }));
  stream.on('error', () => stream.destroy());
  stream.pipe(stream);
});

// With a certificate and key, the same over TLS on port 3443.
if (process.env.PEM) {
  https.createServer({ cert: process.env.PEM, key: process.env.PEM }, server.listeners('request')[0]).listen(3443);
}
if (process.env.UDP_ECHO) {
  const udp = dgram.createSocket('udp4', (text, from) => udp.send(text, from.port, from.address)).bind(3000);
}

grpc.listen(50051, () => server.listen(3000));
// Not graceful, so that a request which is sent to a stopping task is lost.
process.on('SIGTERM', () => process.exit(0));
