// Starting and ending the probes of a published port.

import { call } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { ADMIN_ONLY } from '../state/permissions.js';
import { qualifiedName } from '../state/projects.js';
import { commandAction } from '../ui/command-action.js';

/** @typedef {import('../ui/action-dialog.js').Action} Action */

/**
 * Returns the action that sets the label io.skep.probe of a service, or removes it if the value is empty.
 * @typedef {(service: string, value: string, label: string) => Action | false} SetProbe
 */

const LABEL = 'io.skep.probe';

/** @param {string} value */
const effect = (value) => (value
  ? 'Skep requests the start page at this port from now on, and reports when it fails. Nothing restarts. Choose only a port that speaks plain HTTP.'
  : 'Skep returns to its default for this service. Nothing restarts.');

/**
 * @param {import('../state/apps.js').App} app
 * @returns {SetProbe}
 */
const stackProbes = ({ services }) => (name, value, label) => {
  const service = services.find(({ Spec }) => Spec.Name === name);
  return service !== undefined && commandAction({
    label,
    subject: `of ${name}`,
    permission: `service update ${service.ID}`,
    intro: () => [
      h('p', {}, effect(value)),
      value && h('p', {}, `If you deploy it from a Compose file elsewhere, add the label ${LABEL}: "${value}" there too.`),
    ],
    commands: () => [['service', 'update', '--detach', ...value ? ['--label-add', `${LABEL}=${value}`] : ['--label-rm', LABEL], name]],
  });
};

/**
 * @param {import('../state/projects.js').Project} project
 * @returns {SetProbe}
 */
const projectProbes = (project) => (service, value, label) => ({
  label,
  subject: `of ${service}`,
  permission: ADMIN_ONLY,
  preview: () => h('p', {}, effect(value)),
  command: () => `skep app probe ${qualifiedName(project)} ${service} ${value || '--reset'}`,
  run: async () => {
    await call('POST', `skep/nodes/${project.NodeID}/projects/${project.Name}/services/${service}/probe`, { value });
    return 'Done.';
  },
});

/** @param {import('../state/apps.js').App} app */
export const probeSetter = (app) => (app.project ? projectProbes(app.project) : stackProbes(app));
