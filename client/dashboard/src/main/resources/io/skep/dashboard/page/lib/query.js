// Caches what views read from the API. A view calls query() on every redraw, so data is polled only while it is on screen.

import { get } from './api.js';
import { redraw } from './redraw.js';

const UNUSED_MILLIS_MAX = 30_000;

/**
 * Has neither field until the first response.
 * @template T
 * @typedef {{data?: T, error?: unknown}} Result
 */

/** @type {Map<string, {result: Result<any>, loading: boolean, loadedAt: number, usedAt: number, revision?: string}>} */
const cache = new Map();

/**
 * Returns the last result for a key, and reloads it in the background once it is too old or has another revision.
 * @template T
 * @param {string} key
 * @param {() => Promise<T>} load
 * @param {number} maxAgeMillis
 * @returns {Result<T>}
 */
export function query(key, load, maxAgeMillis, revision = '') {
  const entry = cache.get(key) ?? { result: {}, loading: false, loadedAt: 0, usedAt: 0 };
  cache.set(key, entry);
  entry.usedAt = Date.now();
  if (!entry.loading && (entry.revision !== revision || entry.usedAt - entry.loadedAt > maxAgeMillis)) {
    Object.assign(entry, { loading: true, revision });
    load().then((data) => ({ data }), (error) => ({ error })).then((result) => {
      Object.assign(entry, { result, loading: false, loadedAt: Date.now() });
      redraw();
    });
  }
  return entry.result;
}

/**
 * Polls an API endpoint.
 * @template {string} Path
 * @param {Path} path
 * @param {import('./api.js').Parameters} [parameters]
 * @returns {Result<Api.Response<'get', Path>>}
 */
export const poll = (path, parameters = {}, maxAgeMillis = 4000) =>
  query(`${path} ${JSON.stringify(parameters)}`, () => get(path, parameters), maxAgeMillis);

/** Reloads everything on screen, after an action has changed the cluster. */
export function invalidateQueries() {
  cache.forEach((entry) => { entry.revision = undefined; });
  redraw();
}

/**
 * Drops a result, so that a preview never shows what was true when it was last open.
 * @param {string} key
 */
export const forgetQuery = (key) => cache.delete(key);

export function dropUnusedQueries() {
  cache.forEach((entry, key) => Date.now() - entry.usedAt > UNUSED_MILLIS_MAX && cache.delete(key));
}
