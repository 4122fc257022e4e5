// The client of the dashboard's server, which proxies the Docker API and runs Compose deployments.

import { deleteAllDrafts } from './drafts.js';

const API_ROOT = 'api/v1.44/';
const UPDATE_ATTEMPTS_MAX = 5;

/** Whether the managers serve this page, and not skep dashboard on loopback. */
export const isHosted = location.protocol === 'https:';

const UNREACHABLE = isHosted ? 'The cluster is unreachable. Check your connection.' : 'skep dashboard is not running. Start it again.';

/** @typedef {Record<string, string | number | boolean | object | undefined>} Parameters */

/** Docker Engine sends no code. */
const CODES_OF_DOCKER = /** @type {const} */ ([['page not found', 'unknown_route'], ['update out of sequence', 'version_conflict']]);

export class ApiError extends Error {
  /**
   * @param {number} status 0 if the dashboard's server is unreachable
   * @param {string} message
   * @param {Api.ErrorResponse['code']} [code]
   */
  constructor(status, message, code) {
    super(message);
    this.status = status;
    this.code = code ?? CODES_OF_DOCKER.find(([text]) => message.includes(text))?.[1];
  }
}

/**
 * Returns whether a request failed because the manager lacks the route, as a Docker Engine does.
 * @param {unknown} error
 */
export const isUnsupported = (error) => error instanceof ApiError && error.code === 'unknown_route';

/** @param {Parameters} parameters objects are sent as JSON */
function queryString(parameters) {
  const search = new URLSearchParams();
  for (const [name, value] of Object.entries(parameters)) {
    if (value !== undefined) {
      search.set(name, typeof value === 'object' ? JSON.stringify(value) : String(value));
    }
  }
  return search.size ? `?${search}` : '';
}

/**
 * @param {string} path
 * @param {Parameters} parameters
 */
export const apiUrl = (path, parameters) => API_ROOT + path + queryString(parameters);

let leaving = false;

/** Navigates only once, because each further failed request would restart the navigation. */
function showLogin() {
  if (!leaving && !location.pathname.endsWith('/login.html')) {
    leaving = true;
    deleteAllDrafts();
    location.replace(`login.html${location.hash}`);
  }
}

/** @param {Response} response */
async function readError(response) {
  const text = await response.text();
  if (response.status === 403 && text === '') {
    return new ApiError(403, 'This session belongs to an earlier run of skep dashboard. Open the URL that it prints now.');
  }
  try {
    const { message, code } = JSON.parse(text);
    return new ApiError(response.status, String(message ?? text), code);
  } catch {
    return new ApiError(response.status, text || `HTTP status ${response.status}`);
  }
}

/** @type {(warnings: string[]) => Promise<boolean>} */
export let acceptsWidening = () => Promise.resolve(false);

/**
 * Sets the question that precedes each request which widens access.
 * @param {typeof acceptsWidening} ask
 */
export function onWidening(ask) {
  acceptsWidening = ask;
}

/**
 * @param {string} method
 * @param {string} url
 * @param {unknown} [body]
 * @param {AbortSignal} [signal]
 * @returns {Promise<Response>}
 */
export async function send(method, url, body, signal, mayWiden = false) {
  const headers = new Headers(mayWiden ? {} : { 'Skep-Refuse-Widening': '1' });
  if (body !== undefined) {
    headers.set('Content-Type', 'application/json');
  }
  const response = await fetch(url, { method, signal, headers, body: JSON.stringify(body) }).catch((error) => {
    throw signal?.aborted ? error : new ApiError(0, UNREACHABLE);
  });
  if (response.headers.get('WWW-Authenticate') === 'Passkey') {
    showLogin();
  }
  if (response.ok) {
    return response;
  }
  const error = await readError(response);
  if (error.code !== 'widens_access') {
    throw error;
  }
  if (!(await acceptsWidening(error.message.split('\n')))) {
    throw new ApiError(error.status, 'Not confirmed, and access stays as it is.', error.code);
  }
  return send(method, url, body, signal, true);
}

/**
 * @param {string} method
 * @param {string} path
 * @param {Parameters} [parameters]
 * @param {unknown} [body]
 * @param {AbortSignal} [signal]
 */
export const call = (method, path, parameters = {}, body = undefined, signal = undefined) =>
  send(method, apiUrl(path, parameters), body, signal);

/**
 * @template {string} Path
 * @param {Path} path
 * @param {Parameters} [parameters]
 * @returns {Promise<Api.Response<'get', Path>>}
 */
export const get = async (path, parameters) => (await call('GET', path, parameters)).json();

/**
 * @template {string} Path
 * @param {Path} path
 * @param {Api.Request<Path>} body
 * @param {Parameters} [parameters]
 * @returns {Promise<Api.Response<'post', Path>>}
 */
export const post = async (path, body, parameters) => JSON.parse((await (await call('POST', path, parameters, body)).text()) || '{}');

/**
 * @template {string} Path
 * @param {Path} path
 * @param {Api.Request<Path, 'put'>} body
 * @param {Parameters} [parameters]
 * @returns {Promise<Api.Response<'put', Path>>}
 */
export const put = async (path, body, parameters) => JSON.parse((await (await call('PUT', path, parameters, body)).text()) || '{}');

/**
 * Applies a change to the newest spec of a service or node. The managers also write these objects, as during a rollback, so a conflict is retried.
 * @param {string} path of the object
 * @param {(spec: any) => void} change
 * @param {Parameters} [parameters]
 */
export async function updateSpec(path, change, parameters) {
  for (let attempt = 1; ; attempt++) {
    const { Spec, Version } = await get(path);
    change(Spec);
    try {
      return await post(`${path}/update`, Spec, { version: Version.Index, ...parameters });
    } catch (error) {
      if (attempt === UPDATE_ATTEMPTS_MAX || !(error instanceof ApiError && error.code === 'version_conflict')) {
        throw error;
      }
    }
  }
}

/**
 * @param {'open' | 'check' | 'plan' | 'deploy'} operation
 * @param {object} request
 * @returns {Promise<any>}
 */
export const compose = async (operation, request) => (await send('POST', `compose/${operation}`, request)).json();

/**
 * @param {'challenge' | 'register' | 'passkey' | 'logout' | 'self' | 'app'} step
 * @param {object} request
 * @returns {Promise<any>}
 */
export const login = async (step, request) => (await send('POST', `login/${step}`, request)).json();

export const logOut = () => login('logout', {}).then(showLogin);

/**
 * @param {Response} response
 * @param {(bytes: Uint8Array, contentType: string) => void} onChunk
 */
async function readChunks(response, onChunk) {
  const reader = /** @type {ReadableStream<Uint8Array>} */ (response.body).getReader();
  for (let chunk = await reader.read(); !chunk.done; chunk = await reader.read()) {
    onChunk(chunk.value, response.headers.get('Content-Type') ?? '');
  }
}

/**
 * @param {Response} response with one JSON object per line
 * @param {(object: any) => void} onObject
 */
export function readJsonLines(response, onObject) {
  const decoder = new TextDecoder();
  let partial = '';
  return readChunks(response, (bytes) => {
    const lines = (partial + decoder.decode(bytes, { stream: true })).split('\n');
    partial = lines.pop() ?? '';
    lines.filter((line) => line.trim()).forEach((line) => onObject(JSON.parse(line)));
  });
}

/**
 * Reads a streaming response until it ends or the signal aborts it.
 * @param {string} path
 * @param {Parameters} parameters
 * @param {AbortSignal} signal
 * @param {(bytes: Uint8Array, contentType: string) => void} onChunk
 */
export const streamBytes = async (path, parameters, signal, onChunk) => readChunks(await call('GET', path, parameters, undefined, signal), onChunk);

/**
 * Reads a stream with one JSON object per line.
 * @template {string} Path
 * @param {Path} path
 * @param {Parameters} parameters
 * @param {AbortSignal} signal
 * @param {(object: Api.Response<'get', Path>) => void} onObject
 */
export const streamJson = async (path, parameters, signal, onObject) => readJsonLines(await call('GET', path, parameters, undefined, signal), onObject);

/**
 * Starts an exec process. The WebSocket's messages are the bytes of its terminal.
 * @param {string} execId
 */
export function openTerminal(execId) {
  const url = new URL(`${API_ROOT}exec/${encodeURIComponent(execId)}/start`, document.baseURI);
  url.protocol = isHosted ? 'wss:' : 'ws:';
  return Object.assign(new WebSocket(url), { binaryType: 'arraybuffer' });
}
