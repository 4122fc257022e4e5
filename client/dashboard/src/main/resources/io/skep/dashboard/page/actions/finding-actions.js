// Acknowledging a finding, and undoing that.

import { post } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { shellQuote } from '../lib/format.js';
import { ADMIN_ONLY } from '../state/permissions.js';

/** @typedef {import('../ui/action-dialog.js').Action} Action */
/** @typedef {Pick<Api.Finding, 'Code' | 'ObjectType' | 'ID' | 'Name'>} Target */

const DURATIONS = [
  { value: '', label: 'Until it changes' },
  { value: '1', label: 'For an hour' },
  { value: '24', label: 'For a day' },
  { value: '168', label: 'For a week' },
  { value: '720', label: 'For 30 days' },
];

/** @param {Target} target */
function permission({ ObjectType, ID }) {
  if (ObjectType === 'service') {
    return `service rm ${ID}`;
  }
  return ObjectType === 'stack' ? `stack deploy ${ID}` : ADMIN_ONLY;
}

/** @param {Target} target */
const words = ({ Code, Name }) => (Name ? `${Code} ${shellQuote(Name)}` : Code);

/**
 * @param {Api.Finding} finding
 * @returns {Action | false}
 */
export const acknowledge = (finding) => !['unknown', 'quorum_lost', 'manager_catching_up'].includes(finding.Code) && {
  label: 'Acknowledge',
  subject: words(finding),
  permission: permission(finding),
  fields: [{ name: 'hours', label: 'Duration', value: '', options: () => DURATIONS }],
  preview: () => h('p', {}, 'For all users, it no longer needs attention and causes no notification, unless it becomes more severe.'),
  command: ({ hours }) => `skep status ack ${words(finding)}${hours && ` --for ${hours}h`}`,
  run: async ({ hours }) => {
    await post('skep/acknowledgements', { Code: finding.Code, Name: finding.ID, Seconds: hours ? Number(hours) * 3600 : undefined });
    return `Acknowledged ${words(finding)}.`;
  },
};

/**
 * @param {Target} acknowledgement
 * @returns {Action}
 */
export const unacknowledge = (acknowledgement) => ({
  label: 'Undo',
  subject: `the acknowledgement of ${words(acknowledgement)}`,
  permission: permission(acknowledgement),
  preview: () => h('p', {}, acknowledgement.ID ? 'The finding is reported again.' : 'All findings with this code are reported again.'),
  command: () => `skep status unack ${words(acknowledgement)}`,
  run: async () => {
    await post('skep/acknowledgements/remove', { Code: acknowledgement.Code, Name: acknowledgement.ID });
    return `Removed the acknowledgement of ${words(acknowledgement)}.`;
  },
});
