// The images in the cluster registry.

import { post } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { compareText, formatBytes, plural, shellQuote, shortImage } from '../lib/format.js';
import { poll } from '../lib/query.js';
import { cluster } from '../state/cluster.js';
import { actionButtons } from '../ui/action-dialog.js';
import { badge, card, code, empty, joined, link, notice, pageHeader, relativeTime, search, whenLoaded } from '../ui/components.js';
import { table } from '../ui/table.js';

/**
 * @param {Api.RegistryImage} image
 * @param {number} port
 */
const usersOf = (image, port) => [...cluster.services.values()].filter(({ Spec }) => {
  const [, host, name = ''] = /^([^/]+)\/(.*)$/.exec(Spec.TaskTemplate.ContainerSpec?.Image ?? '') ?? [];
  const tagged = shortImage(name);
  return host?.endsWith(`:${port}`) && [tagged, `${tagged}:latest`].includes(image.Name);
});

/**
 * @param {string} name
 * @param {Api.Service[]} users
 * @returns {import('../ui/action-dialog.js').Action}
 */
const removeImage = (name, users) => ({
  label: 'Remove',
  subject: name,
  destructive: true,
  // The repositories STACK/… belong to a stack's operators.
  permission: `stack rm ${name.split('/')[0]}`,
  preview: () => [
    h('p', {}, 'The tag is removed from the cluster registry. Nodes keep the copies that they have pulled.'),
    users.length > 0 && notice('warning', `It is the image of ${users.map((service) => service.Spec.Name).join(', ')}. Other nodes may fail to pull it.`),
  ],
  command: () => `skep registry rm ${shellQuote(name)}`,
  run: async () => {
    await post('skep/registry', { Remove: name });
    return `Removed ${name}.`;
  },
});

/**
 * @param {Api.Registry} registry
 * @param {ReturnType<typeof search>} filter
 */
function imageTable({ Images = [], Managers, Port }, { matches, active }) {
  return table({
    label: 'Images',
    rows: Images.filter((image) => matches(image.Name, image.Digest)).sort((a, b) => compareText(a.Name, b.Name)),
    key: (image) => image.Name + image.Digest,
    whenEmpty: active ? 'No image matches your search.' : ['No images yet. Push one with the docker CLI: ', code(`docker push localhost:${Port}/NAME`), '.'],
    columns: [
      { title: 'Image', cell: (image) => image.Name, sortKey: (image) => image.Name },
      { title: 'Digest', style: 'nowrap', cell: (image) => h('code', { title: image.Digest }, image.Digest.slice(7, 19)) },
      { title: 'Used by', cell: (image) => joined(usersOf(image, Port).map((service) => link(service.Spec.Name, 'service', service.ID))) },
      { title: 'Copies', cell: (image) => badge({ label: `${image.Copies} of ${Managers}`, tone: image.Copies < Managers ? 'warning' : 'ok' }) },
      { title: 'Size', style: 'number', cell: (image) => formatBytes(image.Size), sortKey: (image) => image.Size },
      { title: 'Pushed', style: 'number', cell: (image) => relativeTime(image.Pushed), sortKey: (image) => Date.parse(image.Pushed) },
      { title: 'Actions', style: 'buttons', cell: (image) => actionButtons([removeImage(image.Name, usersOf(image, Port))]) },
    ],
  });
}

export default function registryPage() {
  const result = poll('skep/registry');
  const filter = search('Search images');
  const registry = result.data;
  const subtitle = registry?.Enabled && joined([
    `localhost:${registry.Port} on every node`,
    registry.KeepDays > 0 && `tags expire after ${plural(registry.KeepDays, 'day')}`,
    Boolean(registry.PullThrough?.length) && `caches ${registry.PullThrough?.join(', ')}`,
  ], ' · ');
  return [
    pageHeader({ title: 'Registry', subtitle, actions: filter.field }),
    card('', whenLoaded(result, (data) =>
      (data.Enabled ? imageTable(data, filter) : empty('The cluster registry is not running. Start it with ', code('skep registry up'), '.')))),
  ];
}
