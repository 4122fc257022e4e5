// The five sections of the menu, and the views in each.

/** @typedef {(route: import('./lib/route.js').Route) => import('./lib/dom.js').Child} View */

/**
 * @typedef {object} Section
 * @property {string} label
 * @property {import('./ui/icons.js').IconName} icon
 * @property {{name: string, label?: string, load?: () => Promise<{default: View}>}[]} views the menu leads to the first one, and
 *     the section's tabs to those with a label. All but the list of apps load on first use
 */

/** @type {Section[]} */
export const SECTIONS = [
  {
    label: 'Apps',
    icon: 'apps',
    views: [
      { name: '' },
      { name: 'app', load: () => import('./views/app.js') },
      { name: 'deploy', load: () => import('./views/deploy.js') },
      { name: 'removed', load: () => import('./views/removed.js') },
      { name: 'logs', load: () => import('./views/logs.js') },
      { name: 'findings', load: () => import('./views/findings.js') },
      { name: 'availability', load: () => import('./views/availability.js') },
      // Other names of the first two, for bookmarks and for the subjects of findings.
      { name: 'stacks' },
      { name: 'stack', load: () => import('./views/app.js') },
      { name: 'project', load: () => import('./views/app.js') },
    ],
  },
  {
    label: 'Cluster',
    icon: 'nodes',
    views: [
      { name: 'cluster', label: 'Overview', load: () => import('./views/overview.js') },
      { name: 'nodes', label: 'Nodes', load: () => import('./views/nodes.js') },
      { name: 'services', label: 'Services', load: () => import('./views/services.js') },
      { name: 'jobs', label: 'Jobs', load: () => import('./views/jobs.js') },
      { name: 'events', label: 'Events', load: () => import('./views/events.js') },
      { name: 'node', load: () => import('./views/node.js') },
      { name: 'service', load: () => import('./views/service.js') },
      { name: 'task', load: () => import('./views/task.js') },
      { name: 'job', load: () => import('./views/job.js') },
      { name: 'usage', load: () => import('./views/usage.js') },
    ],
  },
  {
    label: 'Storage',
    icon: 'volumes',
    views: [
      { name: 'volumes', label: 'Volumes', load: () => import('./views/volumes.js') },
      { name: 'backups', label: 'Backups', load: () => import('./views/backups.js') },
      { name: 'registry', label: 'Registry', load: () => import('./views/registry.js') },
      { name: 'resources', label: 'Resources', load: () => import('./views/resources.js') },
      { name: 'volume', load: () => import('./views/volume.js') },
    ],
  },
  {
    label: 'Network',
    icon: 'https',
    views: [{ name: 'https', load: () => import('./views/https.js') }],
  },
  {
    label: 'Settings',
    icon: 'settings',
    views: [
      { name: 'updates', label: 'Updates', load: () => import('./views/updates.js') },
      { name: 'notifications', label: 'Notifications', load: () => import('./views/notifications.js') },
      { name: 'users', label: 'Users', load: () => import('./views/users.js') },
    ],
  },
];
