// The table of all services.

import { cluster } from '../state/cluster.js';
import { card, link, pageHeader, search } from '../ui/components.js';
import { serviceTable } from '../ui/service-table.js';

export default function services() {
  const { field, matches, active } = search('Search services');
  const found = [...cluster.services.values()].filter(({ Spec }) => matches(Spec.Name, Spec.TaskTemplate.ContainerSpec?.Image));
  return [
    pageHeader({ title: 'Services', subtitle: link('Usage history', 'usage'), actions: field }),
    card('', serviceTable(found, { showStack: true, whenEmpty: active ? 'No service name or image matches your search.' : undefined })),
  ];
}
