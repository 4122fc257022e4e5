// The location within the dashboard: #/VIEW/ID/TAB.

/** @typedef {{view: string, id: string, tab: string, rest: string[]}} Route */

/** @param {string} part */
function decode(part) {
  try {
    return decodeURIComponent(part);
  } catch {
    return part;
  }
}

/** @returns {Route} */
export function currentRoute() {
  const [view = '', id = '', tab = '', ...rest] = location.hash.replace(/^#\/?/, '').split('/').map(decode);
  return { view, id, tab, rest };
}

/** @param {string[]} parts */
export const routeTo = (...parts) => `#/${parts.map(encodeURIComponent).join('/')}`;

/** @param {string[]} parts */
export function navigate(...parts) {
  location.hash = routeTo(...parts);
}
