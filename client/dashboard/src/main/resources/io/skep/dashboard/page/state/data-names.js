// The names that an app's Compose file has for its data.

import { capitalize } from '../lib/format.js';
import { projects } from './apps.js';
import { cluster } from './cluster.js';
import { stackOf } from './model.js';
import { volumeList } from './volumes.js';

/** @typedef {{name: string, app: string}} DataName the app is empty if it is not known */

/** @type {Record<string, string>} */
const BACKUP_STEPS = { state: 'The cluster’s settings', registry: 'The registry’s images', files: 'The apps’ shipped files', retention: 'Removal of expired backups' };

/** @param {string} key such as `shop`, `project:shop` or `service:web` */
export const appName = (key) => key.replace(/^(project|service):/, '');

/**
 * @param {string} app
 * @param {string} volume
 * @returns {DataName}
 */
const keyIn = (app, volume) => (app && volume.startsWith(`${app}_`) ? { name: volume.slice(app.length + 1), app } : { name: volume, app: '' });

/** @param {Api.Volume} volume */
function ofVolume({ Name, Stack, Services, ProjectPath, HostPath }) {
  // A node that is down cannot say which stack has created a volume.
  const user = [...cluster.services.values()].find(({ Spec }) => Services.includes(Spec.Name));
  const app = Stack || (user && stackOf(user)) || '';
  const path = ProjectPath || HostPath;
  return app && (path ? { name: path, app } : keyIn(app, Name));
}

/** @param {string} source */
function ofProject(source) {
  const project = projects().find(({ Containers }) => Containers.some(({ Mounts }) => Mounts.some((mount) => mount.startsWith(`${source}:`))));
  if (project?.Directory && source.startsWith(`${project.Directory}/`)) {
    return { name: `.${source.slice(project.Directory.length)}`, app: project.Reference };
  }
  const anonymous = /^[0-9a-f]{64}$/.test(source) && project?.Containers.flatMap(({ Mounts }) => Mounts).find((mount) => mount.startsWith(`${source}:`));
  return project && (anonymous ? { name: anonymous.split(':')[1], app: project.Reference } : keyIn(project.Name, source));
}

/**
 * Returns a volume's key or a relative path, such as `db` or `./uploads`, or else the given name.
 * @param {string} source a volume, or a host path
 * @returns {DataName}
 */
export function dataName(source) {
  const volume = volumeList().data?.Volumes.find(({ Name, HostPath }) => Name === source || HostPath === source);
  const ofStack = volume && !volume.Stack?.startsWith('project:') && ofVolume(volume);
  return ofStack || ofProject(volume?.HostPath ?? source) || { name: volume?.HostPath ?? source, app: '' };
}

/**
 * Lists data with its apps, such as "db and ./uploads of shop".
 * @param {string[]} sources
 */
export const dataList = (sources) => [...Map.groupBy(sources.map(dataName), ({ app }) => app)].sort(([a], [b]) => Number(!a) - Number(!b))
  .map(([app, names]) => new Intl.ListFormat('en-GB').format(new Set(names.map(({ name }) => (app ? `“${name}”` : name)))) + (app && ` of ${app}`)).join(', ');

/** @param {string} step its name in the status of backups */
export const backupStepName = (step) => BACKUP_STEPS[step] ?? (step.startsWith('volume ') ? dataList([step.slice('volume '.length)]) : capitalize(step));
