// The client of CommandRequests in the dashboard's server, which runs skep commands for the user.

import { ApiError, acceptsWidening, readJsonLines, send } from './api.js';

/** @typedef {string[][]} Commands the arguments of each */
/** @typedef {{Lines: string[], Losses: string[], Fingerprint: string}} Plan */
/** @typedef {{Hint: string, Commands: Commands, Label: string, Subject: string, Permission: string, LosesData: boolean}} Fix */

/**
 * @param {'fixes' | 'preview' | 'run'} operation
 * @param {object} request
 * @param {(line: string) => void} [onLine]
 * @returns {Promise<any>} the last event
 */
async function exchange(operation, request, onLine) {
  const response = await send('POST', `commands/${operation}`, request);
  /** @type {{Line?: string, Errors?: string[], Widenings?: string[]}} */
  let last = {};
  await readJsonLines(response, (event) => {
    last = event;
    if (event.Line !== undefined) {
      onLine?.(event.Line);
    }
  }).catch(() => {});
  if (!last.Errors) {
    throw new ApiError(0, `The connection was lost.${operation === 'run' ? ' The action may still be running: check its result before you repeat it.' : ''}`);
  }
  if (last.Errors.length > 0 && !last.Widenings?.length) {
    throw new Error(last.Errors.join('\n'));
  }
  return last;
}

/**
 * @param {string[]} Hints their commands
 * @returns {Promise<Fix[]>} for those that need no terminal
 */
export const describeFixes = async (Hints) => (await exchange('fixes', { Hints })).Fixes;

/**
 * @param {Commands} Commands
 * @returns {Promise<Plan>}
 */
export async function previewCommands(Commands) {
  /** @type {string[]} */
  const Lines = [];
  return { ...await exchange('preview', { Commands }, (line) => Lines.push(line)), Lines };
}

/**
 * @param {Commands} Commands
 * @param {string} Fingerprint of the confirmed plan
 * @param {(line: string) => void} onLine
 * @param {string[]} accepted the widenings of access that the user has confirmed
 * @returns {Promise<void>}
 */
export async function runCommands(Commands, Fingerprint, onLine, accepted = []) {
  const { Widenings, Errors } = await exchange('run', { Commands, Fingerprint, Widenings: accepted }, onLine);
  if (Widenings.length > 0) {
    if (!(await acceptsWidening(Widenings))) {
      throw new Error(Errors.join('\n'));
    }
    await runCommands(Commands, Fingerprint, onLine, [...accepted, ...Widenings]);
  }
}
