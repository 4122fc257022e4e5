// The projects: what Docker Compose runs on the nodes.

/** @typedef {Api.Item<Api.Get<'projects'>>} Project */
/** @typedef {Api.Item<Project['Containers']>} Member */

/**
 * Returns what findings and links call a project.
 * @param {Project} project
 */
export const projectId = ({ NodeID, Name }) => `${NodeID}/${Name}`;

/** @param {Project} project */
export const qualifiedName = ({ Node, Name }) => `${Node}/${Name}`;

/** @param {Project} project */
export const servicesOf = ({ Containers }) => [...new Set(Containers.map(({ Service }) => Service))];

/** @param {Member} container */
export const isUp = ({ State }) => ['running', 'starting', 'unhealthy'].includes(State);

/**
 * Returns nothing unless a route leads to a project.
 * @param {Api.ProxyRoute} route
 */
export function projectTarget({ ServiceID }) {
  const [kind, node, project, service] = ServiceID.split(':');
  return kind === 'project' ? { node, project, service } : undefined;
}
