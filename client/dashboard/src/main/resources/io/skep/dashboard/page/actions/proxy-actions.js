// The actions on the proxy's names and certificates.

import { get, post } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { capitalize, errorMessage, shellQuote } from '../lib/format.js';
import { ADMIN_ONLY } from '../state/permissions.js';
import { showToast } from '../ui/toasts.js';
import { nameActions } from './name-actions.js';
import { projectNameActions } from './project-actions.js';

/** @typedef {import('../ui/action-dialog.js').Action} Action */

/**
 * @param {Api.ProxyRoute} route
 * @returns {Action | false}
 */
const retryCertificate = ({ Host, CertificateRetryable }) => CertificateRetryable && {
  label: 'Retry',
  subject: `the certificate of ${Host}`,
  permission: ADMIN_ONLY,
  preview: () => h('p', {}, 'Orders it again now. Fix the cause first: at most four validations of a name may fail per hour.'),
  command: () => `skep proxy retry ${shellQuote(Host)}`,
  run: async () => {
    await post('skep/proxy/retry', { Name: Host });
    return `Ordering a certificate for ${Host}.`;
  },
};

/** @param {Api.ProxyRoute} route */
export const routeActions = (route) => [retryCertificate(route), ...nameActions(route), ...projectNameActions(route)];

export async function downloadRoot() {
  try {
    const { Domain, Certificate } = await get('skep/proxy/ca');
    const href = `data:application/x-x509-ca-cert;base64,${btoa(Certificate)}`;
    Object.assign(document.createElement('a'), { href, download: `skep-${Domain}.crt` }).click();
  } catch (error) {
    showToast('critical', capitalize(errorMessage(error)));
  }
}
