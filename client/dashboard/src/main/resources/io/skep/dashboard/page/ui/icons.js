// Line icons on a 24 by 24 grid.

import { h } from '../lib/dom.js';

const PATHS = {
  overview: 'M4 4h7v9H4zM15 4h5v5h-5zM15 13h5v7h-5zM4 17h7v3H4z',
  nodes: 'M4 4h16v6H4zM4 14h16v6H4zM7.5 7h.01M7.5 17h.01',
  services: 'M12 3l8 4.5v9L12 21l-8-4.5v-9zM4 7.5l8 4.5 8-4.5M12 12v9',
  stacks: 'M12 3l9 5-9 5-9-5zM3 12.5l9 5 9-5M3 16.5l9 5 9-5',
  jobs: 'M12 3a9 9 0 100 18 9 9 0 000-18zM12 7v5l3 2',
  volumes: 'M5 6c0-4 14-4 14 0S5 10 5 6v12c0 4 14 4 14 0V6M5 12c0 4 14 4 14 0',
  https: 'M12 3a9 9 0 100 18 9 9 0 000-18zM3 12h18M12 3c-5 5-5 13 0 18 5-5 5-13 0-18',
  registry: 'M3 4h18v5H3zM5 9v11h14V9M10 13h4',
  resources: 'M8 12a4 4 0 100 8 4 4 0 000-8zM11 13l9-9M16 8l3 3',
  updates: 'M20 12a8 8 0 11-2.3-5.7L20 8.5M20 4v4.5h-4.5',
  notifications: 'M4 17h16l-2-3v-4a6 6 0 00-12 0v4zM10 20.5h4',
  users: 'M12 4a4 4 0 100 8 4 4 0 000-8zM4 21c0-8 16-8 16 0',
  events: 'M3 12h4l3-8 4 16 3-8h4',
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
