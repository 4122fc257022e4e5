// Networks, secrets and configs, with the services that use them. The contents of secrets and configs are never shown.

import { compareText } from '../lib/format.js';
import { poll } from '../lib/query.js';
import { cluster } from '../state/cluster.js';
import { card, joined, link, pageHeader, quiet, relativeTime, search, whenLoaded } from '../ui/components.js';
import { table } from '../ui/table.js';

const USERS_MAX = 5;

/** @typedef {{id: string, name: string, createdAt: string, driver?: string, subnet?: string}} Resource */

/** @param {Api.Network[]} networks */
const fromNetworks = (networks) => networks.filter((network) => network.Scope === 'swarm').map((network) =>
  ({ id: network.Id, name: network.Name, createdAt: network.Created, driver: network.Driver, subnet: network.IPAM?.Config?.[0]?.Subnet }));

/** @param {Api.Secret[]} objects secrets or configs */
const fromSpecs = (objects) => objects.map(({ ID, Spec, CreatedAt }) => ({ id: ID, name: Spec.Name, createdAt: CreatedAt }));

/** Returns the services that use each network, secret and config, by its ID. */
function usersByResource() {
  const uses = [...cluster.services.values()].flatMap((service) => {
    const { ContainerSpec: container, Networks = [] } = service.Spec.TaskTemplate;
    const ids = new Set([
      ...Networks.map((network) => network.Target),
      ...(service.Endpoint?.VirtualIPs ?? []).map((address) => address.NetworkID),
      ...(container?.Secrets ?? []).map((secret) => secret.SecretID),
      ...(container?.Configs ?? []).map((config) => config.ConfigID),
    ]);
    return [...ids].map((id) => ({ id, service }));
  });
  return Map.groupBy(uses, (use) => use.id);
}

export default function resources() {
  const { field, matches, active } = search('Search resources');
  const users = usersByResource();

  /** @param {Resource} resource */
  const usedBy = ({ id }) => {
    const uses = users.get(id) ?? [];
    return uses.length === 0 ? quiet('no service') : [
      joined(uses.slice(0, USERS_MAX).map(({ service }) => link(service.Spec.Name, 'service', service.ID))),
      uses.length > USERS_MAX && ` and ${uses.length - USERS_MAX} more`,
    ];
  };

  /**
   * @param {string} title
   * @param {(response: any) => Resource[]} convert
   */
  const section = (title, convert) => card(title, whenLoaded(poll(title.toLowerCase()), (response) => table({
    label: title,
    rows: convert(response).filter((row) => matches(row.name)).sort((a, b) => compareText(a.name, b.name)),
    key: (row) => row.id,
    pageSize: 25,
    whenEmpty: `No ${title.toLowerCase()}${active ? ' match your search' : ''}.`,
    columns: [
      { title: 'Name', cell: (row) => row.name, sortKey: (row) => row.name },
      title === 'Networks' && { title: 'Driver', cell: (row) => row.driver },
      title === 'Networks' && { title: 'Subnet', cell: (row) => row.subnet },
      { title: 'Used by', cell: usedBy },
      { title: 'Created', style: 'number', cell: (row) => relativeTime(row.createdAt), sortKey: (row) => Date.parse(row.createdAt) },
    ],
  })));

  return [
    pageHeader({ title: 'Resources', actions: field }),
    section('Networks', fromNetworks),
    section('Secrets', fromSpecs),
    section('Configs', fromSpecs),
  ];
}
