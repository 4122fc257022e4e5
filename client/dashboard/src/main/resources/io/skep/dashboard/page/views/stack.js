// One stack and its services.

import { removeStack } from '../actions/service-actions.js';
import { plural } from '../lib/format.js';
import { navigate } from '../lib/route.js';
import { clusterStatus } from '../state/findings.js';
import { servicesByStack, stackStatus, totalReplicas } from '../state/model.js';
import { actionBar } from '../ui/action-dialog.js';
import { card, notFound, pageHeader } from '../ui/components.js';
import { findingsList } from '../ui/findings-list.js';
import { serviceTable } from '../ui/service-table.js';

const PARENT = ['All stacks', 'stacks'];

/** @param {import('../lib/route.js').Route} route */
export default function stackPage({ id: name }) {
  const services = servicesByStack().get(name);
  if (!services) {
    return notFound('stack', PARENT);
  }
  const { running, desired } = totalReplicas(services);
  const findings = clusterStatus().data?.Findings.filter((finding) => services.some((service) => service.ID === finding.ID)) ?? [];
  return [
    pageHeader({
      title: name,
      parent: PARENT,
      status: stackStatus(services),
      subtitle: `${plural(services.length, 'service')} · ${running} of ${plural(desired, 'task')} running`,
      actions: actionBar([removeStack(name, services)], { label: 'Edit', permission: `stack deploy ${name}`, open: () => navigate('deploy', name) }),
    }),
    findings.length > 0 && card('Needs attention', findingsList(findings)),
    card('Services', serviceTable(services, {})),
  ];
}
