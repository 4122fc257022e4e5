// The state of an app or a service, as the manager has decided it.

/** @typedef {NonNullable<NonNullable<import('./apps.js').AppSummary['Health']>['Current']>} Current */
/** @typedef {Api.Item<Current['Services']>} ServiceState */
/** @typedef {import('./model.js').Status} Status */

/** @type {Record<Current['State'], Status>} */
const STATUSES = {
  starting: { label: 'starting', tone: 'busy' },
  answering: { label: 'answering', tone: 'ok' },
  unchecked: { label: 'running, not checked', tone: 'neutral' },
  stopped: { label: 'stopped', tone: 'neutral' },
  failing: { label: 'failing', tone: 'critical' },
  unknown: { label: 'unknown', tone: 'neutral' },
};

/**
 * The cause of one that runs is a fault that leaves its clients served.
 * @param {{State: Current['State'], Cause?: string}} current
 * @returns {Status}
 */
export function stateStatus({ State, Cause }) {
  const status = STATUSES[State] ?? STATUSES.unknown;
  return Cause && (State === 'answering' || State === 'unchecked') ? { ...status, tone: 'warning' } : status;
}

/**
 * An app has no state if it is removed, or if the manager has no quorum.
 * @param {{Current?: Current, State: string}} health
 * @returns {Status}
 */
export const healthStatus = ({ Current, State }) => (Current ? stateStatus(Current) : { label: State, tone: 'neutral' });
