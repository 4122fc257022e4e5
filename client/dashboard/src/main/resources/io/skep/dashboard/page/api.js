// The Docker API, as this page's server passes it on.

const BASE = 'api/v1.44/';

export class Refusal extends Error {
  constructor(status, message) {
    super(message);
    this.status = status;
  }
}

const query = (parameters) => {
  const text = new URLSearchParams(
    Object.entries(parameters ?? {})
      .filter(([, value]) => value !== undefined)
      .map(([name, value]) => [name, typeof value === 'object' ? JSON.stringify(value) : value]),
  ).toString();
  return text ? `?${text}` : '';
};

async function refusal(response) {
  const text = await response.text();
  if (response.status === 403 && text === '') {
    return new Refusal(403, 'This session belongs to an earlier run of skep dashboard. Open the URL that it prints now.');
  }
  try {
    return new Refusal(response.status, JSON.parse(text).message ?? text);
  } catch {
    return new Refusal(response.status, text || `HTTP status ${response.status}`);
  }
}

export async function call(method, path, parameters, body, signal) {
  let response;
  try {
    response = await fetch(BASE + path + query(parameters), {
      method,
      signal,
      headers: body === undefined ? {} : { 'Content-Type': 'application/json' },
      body: body === undefined ? undefined : JSON.stringify(body),
    });
  } catch (error) {
    throw error.name === 'AbortError' ? error : new Refusal(0, 'skep dashboard is not running. Start it again.');
  }
  if (!response.ok) {
    throw await refusal(response);
  }
  return response;
}

export const get = async (path, parameters, signal) => (await call('GET', path, parameters, undefined, signal)).json();

/** Opens a stream and hands over each piece of bytes, as fast as they are taken. */
export async function stream(path, parameters, signal, take) {
  const response = await call('GET', path, parameters, undefined, signal);
  const reader = response.body.getReader();
  for (let part = await reader.read(); !part.done; part = await reader.read()) {
    take(part.value, response.headers.get('Content-Type') ?? '');
  }
}

/** Opens a stream of JSON objects, one a line. */
export async function lines(path, parameters, signal, take) {
  const decoder = new TextDecoder();
  let rest = '';
  await stream(path, parameters, signal, (bytes) => {
    const parts = (rest + decoder.decode(bytes, { stream: true })).split('\n');
    rest = parts.pop();
    parts.filter((line) => line.trim()).forEach((line) => take(JSON.parse(line)));
  });
}

/** Opens a terminal: a WebSocket whose messages are its bytes. */
export function terminal(execId) {
  const address = new URL(`${BASE}exec/${encodeURIComponent(execId)}/start`, document.baseURI);
  address.protocol = 'ws:';
  const socket = new WebSocket(address);
  socket.binaryType = 'arraybuffer';
  return socket;
}
