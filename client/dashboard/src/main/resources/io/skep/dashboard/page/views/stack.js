// One stack and its services.

import { removeStack } from '../actions/service-actions.js';
import { syncStack } from '../actions/update-actions.js';
import { plural } from '../lib/format.js';
import { navigate } from '../lib/route.js';
import { clusterStatus } from '../state/findings.js';
import { isJob, servicesByStack, stackStatus, totalReplicas } from '../state/model.js';
import { followedStack, followedStacks, stackUpdates } from '../state/updates.js';
import { actionBar, actionButtons } from '../ui/action-dialog.js';
import { card, link, notFound, pageHeader } from '../ui/components.js';
import { findingsList } from '../ui/findings-list.js';
import { serviceTable } from '../ui/service-table.js';
import { commitHistory, gitSource, updateHistory } from '../ui/update-tables.js';

const PARENT = ['All stacks', 'stacks'];

/** @param {Api.FollowedStack} followed */
const gitCards = (followed) => [
  card({ title: 'Git', aside: actionButtons([syncStack(followed)]) }, gitSource(followed)),
  card('Commits', commitHistory(followedStack(followed.Name).data ?? followed)),
];

/** @param {import('../lib/route.js').Route} route */
export default function stackPage({ id: name }) {
  const services = servicesByStack().get(name);
  const followed = followedStacks().data?.find((stack) => stack.Name === name);
  if (!services) {
    return followed ? [pageHeader({ title: name, parent: PARENT, subtitle: 'No services yet' }), gitCards(followed)] : notFound('stack', PARENT);
  }
  const updates = stackUpdates().data?.filter((update) => update.Stack === name) ?? [];
  const { running, desired } = totalReplicas(services);
  const findings = clusterStatus().data?.Findings.filter((finding) =>
    (finding.ObjectType === 'stack' ? finding.Name === name : services.some((service) => service.ID === finding.ID))) ?? [];
  return [
    pageHeader({
      title: name,
      parent: PARENT,
      status: stackStatus(services),
      subtitle: [`${plural(services.length, 'service')} · ${running} of ${plural(desired, 'task')} running`,
        !services.every(isJob) && [' · ', link('Availability', 'availability', name)]],
      actions: actionBar([removeStack(name, services, Boolean(followed))], { label: 'Edit', permission: `stack deploy ${name}`, open: () => navigate('deploy', name) }),
    }),
    findings.length > 0 && card('Needs attention', findingsList(findings)),
    card({ title: 'Services', aside: link('Logs', 'logs', name) }, serviceTable(services, {})),
    followed && gitCards(followed),
    updates.length > 0 && card('Deployments', updateHistory(updates)),
  ];
}
