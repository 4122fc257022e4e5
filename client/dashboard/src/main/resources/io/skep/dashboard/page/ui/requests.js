// The page's words for each command of OfferedCommand.

import { capitalize } from '../lib/format.js';
import { cluster } from '../state/cluster.js';
import { dataList } from '../state/data-names.js';
import { nodeName } from '../state/model.js';

/** @typedef {(operands: string[], options: Record<string, string>) => string} Wording */

/** @param {string} nameOrId */
const node = (nameOrId) => (cluster.nodes.has(nameOrId) ? nodeName(nameOrId) : nameOrId);

/** @param {string[]} operands */
const appPart = ([app, ...services]) => (services.length > 0 ? `${services.join(', ')} of ${app}` : app);

/** @type {Record<string, string>} of the buttons, unless the command's last word will do */
const LABELS = {
  'service rollback': 'Roll back', 'stack rollback': 'Roll back', 'stack rm': 'Remove', 'node rm': 'Remove', 'volume rm': 'Delete',
  'app policy': 'Change the policy of', 'app name': 'Use the labels of', 'update run': 'Update', 'update ls': 'Check for newer images',
  'app rollback': 'Roll back', 'app failover': 'Fail over', 'app failback': 'Fail back',
  'backup run': 'Back up', 'backup check': 'Check the backups', 'backup drill': 'Try the backup of', 'backup cancel': 'Cancel the backup',
  'backup accept': 'Accept the backup of', 'volume policy': 'Set the volume policy', 'swarm ca': 'Rotate the CA', 'proxy up': 'Set up the proxy',
};

/** @type {Record<string, string>} by the option that changes what a command does */
const OPTION_LABELS = { '--allow': 'Allow the images of', '--off': 'Unprotect', '--undo': 'Unprotect', '--abandon': 'Abandon the update of', '--forget-kept': 'Forget the old data of' };

/** @type {Wording} */
function replication(volumes, options) {
  const data = dataList(volumes);
  if ('--undo' in options) {
    return `Stops copying ${data} to a second node.`;
  }
  if ('--forget-kept' in options) {
    return `Stops reporting the old files that a failover has left of ${data}. It deletes none of them.`;
  }
  return '--now' in options || '--accept-empty' in options
    ? `Copies ${data} to the standby now.`
    : `Keeps a copy of ${data} on ${options['--standby'] ?? 'a second node'}. The app stops only for the last changes.`;
}

/** @type {Record<string, Wording>} for the commands without a dry run */
const DESCRIPTIONS = {
  'app start': (operands) => `Starts ${appPart(operands)}.`,
  'app stop': (operands) => `Stops ${appPart(operands)}. The data stays. In a project, a container that always restarts is started again at the next boot.`,
  'app restart': (operands) => `Restarts ${appPart(operands)}. A project keeps its containers, so changes to its Compose file have no effect.`,
  'app policy': ([name, policy]) => (policy === 'approved'
    ? `Approves the projects of ${node(name)}, for names and backups. Everyone who can start containers there can then choose both.`
    : `Sets the projects of ${node(name)} to “${policy}”.`),
  'app name': (operands) => `Forgets the names that were set for ${appPart(operands)}, so that the labels in its Compose file apply again.`,
  'update ls': () => 'Asks the registries for newer images now. Automatic updates that are due then begin.',
  'job run': ([job], options) => `Runs ${job} now${'--replace' in options ? ', in place of the run in progress' : ''}, and waits for its result.`,
  'stack sync': ([stack], options) => ('--force' in options ? `Deploys the present commit of ${stack} again.` : `Polls the repository of ${stack}, and deploys a new commit.`),
  'backup check': () => 'Verifies the repository, reads the next tenth of its data, and opens the latest cluster state in it.',
  'backup drill': ([app]) => `Starts ${app} from its latest backup in scratch space, checks that it answers, and deletes it again. The real app is not touched.`,
  'backup include': ([source]) => `From the next run on, the backups include ${source}, however large it is.`,
  'backup exclude': ([source]) => `From the next run on, the backups leave out ${source}. It is lost with its machine.`,
  'backup cancel': () => 'Cancels the backup or check that is running.',
  'backup accept': (volumes) => `Accepts that the latest backup of ${dataList(volumes)} is empty or has shrunk.`,
  'volume move': (volumes, options) => ('--cancel' in options
    ? `Cancels the move of ${dataList(volumes)}. The app continues on its old node.`
    : `Moves ${dataList(volumes)} to ${node(options['--to'])}, with the other data of the same tasks. They stop only for the last changes.`),
  'volume adopt': (volumes, options) => `Restarts the app on the copy of ${dataList(volumes)} on ${node(options['--node'])}. Other nodes keep theirs as old data.`,
  'volume release': (volumes) => `Stops waiting for ${dataList(volumes)}. The old data is not deleted.`,
  'volume rename': ([from, to]) => `Gives the data of ${dataList([from])} to ${dataList([to])}, whose tasks restart on it. What they had is kept as old data. Tasks that still use the old name stay stopped.`,
  'volume repair': (volumes, options) => `Compares the two copies of ${dataList(volumes)}, and corrects its file system while the app is stopped. Back it up first.${
    options['--from'] ? ` Where the copies differ, that of ${node(options['--from'])} wins.` : ''}`,
  'volume replicate': replication,
  'volume rm': (volumes, options) => `${volumes.every((name) => name.startsWith('/')) ? 'Forgets' : 'Removes'} ${dataList(volumes)}${options['--node'] ? ` from ${node(options['--node'])}` : ''}.${
    '--force' in options ? ' Copies on nodes that are down are forgotten, but not deleted.' : ''}`,
  'volume policy': ([policy]) => `Makes “${policy}” the policy for new volumes.`,
  'node resume': (nodes) => `Lets ${nodes.map(node).join(', ')} run tasks again.`,
  'node label': ([name, ...labels]) => `Labels ${node(name)} with ${labels.join(', ')}.`,
  'node demote': (nodes) => `Makes ${nodes.map(node).join(', ')} a worker.`,
  'node rm': (nodes) => `Removes ${nodes.map(node).join(', ')} from the cluster. To return, it must join again.`,
  'node rebalance': () => 'Cancels the rebalance. The tasks that have moved stay where they are.',
  'swarm ca': () => 'Replaces the cluster’s CA, and gives every node a new certificate.',
  'notify test': (channels) => `Sends a test message to ${channels.join(', ')}.`,
  'proxy retry': ([name]) => `Orders the certificate for ${name} again now.`,
  'proxy up': (_, options) => `Starts the HTTPS proxy on all nodes${options['--lan-domain'] ? `, with the LAN domain ${options['--lan-domain']}` : ''}.${
    options['--accept'] ? ` It serves the names that ${options['--accept']} has asked for.` : ''}`,
};

/** @param {Command.Plans['Request']} request */
export const requestText = ({ Command, Operands, Options }) => DESCRIPTIONS[Command](Operands, Options);

/**
 * Returns the words before the name of the command's subject.
 * @param {Command.Plans['Request']} request
 */
export function requestLabel({ Command, Options }) {
  const verb = Command.slice(Command.indexOf(' ') + 1);
  if ('--cancel' in Options) {
    return `Cancel the ${verb} of`;
  }
  return Object.keys(Options).map((name) => OPTION_LABELS[name]).find(Boolean) ?? LABELS[Command] ?? capitalize(verb);
}
