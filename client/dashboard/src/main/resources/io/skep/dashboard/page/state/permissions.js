// What the user may do. This only disables buttons: the manager checks every request itself.

import { capitalize } from '../lib/format.js';
import { poll } from '../lib/query.js';

const MAX_AGE_MILLIS = 30_000;

/** A command that stands for all the operations that need the admin role. */
export const ADMIN_ONLY = 'system ls';

export const currentUser = () => poll('skep/access/self', {}, MAX_AGE_MILLIS);

/**
 * Returns why the user may not run a docker command: '' if they may or the manager cannot tell, and undefined until it has responded.
 * @param {string} command such as "service rm shop_web"
 * @returns {string | undefined}
 */
export function denialReason(command) {
  const user = currentUser();
  if (!user.data || user.data.Role === 'admin') {
    return user.data || user.error ? '' : undefined;
  }
  const { data, error } = poll('skep/access/self', { check: command }, MAX_AGE_MILLIS);
  return data || error ? capitalize(data?.Reason ?? '') : undefined;
}
