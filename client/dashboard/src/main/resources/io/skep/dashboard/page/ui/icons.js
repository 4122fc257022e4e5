// Line icons on a 24 by 24 grid.

import { h } from '../lib/dom.js';

const PATHS = {
  apps: 'M4 4h7v9H4zM15 4h5v5h-5zM15 13h5v7h-5zM4 17h7v3H4z',
  nodes: 'M4 4h16v6H4zM4 14h16v6H4zM7.5 7h.01M7.5 17h.01',
  volumes: 'M5 6c0-4 14-4 14 0S5 10 5 6v12c0 4 14 4 14 0V6M5 12c0 4 14 4 14 0',
  https: 'M12 3a9 9 0 100 18 9 9 0 000-18zM3 12h18M12 3c-5 5-5 13 0 18 5-5 5-13 0-18',
  settings: 'M4 7h8M18 7h2M4 17h2M12 17h8M15 4a3 3 0 100 6 3 3 0 000-6zM9 14a3 3 0 100 6 3 3 0 000-6z',
  ok: 'M12 3a9 9 0 100 18 9 9 0 000-18zM8 12.5l3 3 5-6.5',
  warning: 'M12 4l10 16H2zM12 10v4M12 17h.01',
  critical: 'M8 3h8l5 5v8l-5 5H8l-5-5V8zM12 8v5M12 16h.01',
  busy: 'M12 3a9 9 0 100 18 9 9 0 000-18zM12 11v5M12 8h.01',
  lock: 'M5 11h14v9H5zM8 11V8a4 4 0 018 0v3',
  external: 'M14 4h6v6M20 4l-9 9M18 14v6H4V6h6',
};

/** @typedef {keyof typeof PATHS} IconName */

/** @param {IconName} name */
export const icon = (name) => h('svg', { class: 'icon', viewBox: '0 0 24 24', 'aria-hidden': 'true' }, h('path', { d: PATHS[name] }));
