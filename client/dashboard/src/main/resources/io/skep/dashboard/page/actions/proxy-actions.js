// The actions on the proxy's names and certificates.

import { get, post, updateSpec } from '../lib/api.js';
import { h } from '../lib/dom.js';
import { capitalize, compareText, errorMessage, shellQuote } from '../lib/format.js';
import { cluster } from '../state/cluster.js';
import { isJob, stackOf } from '../state/model.js';
import { ADMIN_ONLY } from '../state/permissions.js';
import { proxyStatus } from '../state/proxy.js';
import { showToast } from '../ui/toasts.js';

/** @typedef {import('../ui/action-dialog.js').Action} Action */
/** @typedef {import('../ui/action-dialog.js').Values} Values */

const HOST = 'io.skep.proxy.host';
const PORT = 'io.skep.proxy.port';

/**
 * @param {Api.ServiceSpec} spec
 * @param {Values} values
 */
function nameLabels(spec, { name, port }) {
  const names = `${spec.Labels?.[HOST] ?? ''},${name}`.toLowerCase().split(/[,\s]+/).filter(Boolean);
  return { [HOST]: [...new Set(names)].join(','), ...(port ? { [PORT]: port } : {}) };
}

/**
 * @param {Api.Service} service
 * @param {Values} values
 * @param {string} domain
 */
function namePreview(service, { name, port }, domain) {
  const labels = service.Spec.Labels ?? {};
  const access = labels['io.skep.proxy.access'] || (`.${name.toLowerCase()}`.endsWith(`.${domain}`) ? 'lan' : 'public');
  return [
    h('p', {}, `Serves ${service.Spec.Name} at ${name} for `, h('b', {}, access === 'lan' ? 'LAN clients' : 'all clients, also on the internet'), '.'),
    (!labels[HOST] || (port && port !== labels[PORT])) && h('p', {}, 'Its tasks are replaced.'),
    stackOf(service) && h('p', {}, 'Also add the labels to the Compose file, or the next deployment removes them.'),
  ];
}

/**
 * Returns nothing while the proxy is off.
 * @param {Api.Service} [only] absent if the dialog offers all services
 * @returns {Action | false}
 */
export function addName(only) {
  const proxy = proxyStatus().data;
  const services = (only ? [only] : [...cluster.services.values()]).filter((each) => !isJob(each)).sort((a, b) => compareText(a.Spec.Name, b.Spec.Name));
  if (!proxy?.Enabled || services.length === 0) {
    return false;
  }
  const chosen = (/** @type {Values} */ { id }) => services.find((each) => each.ID === id) ?? services[0];
  const choice = { name: 'id', label: 'Service', value: services[0].ID, options: () => services.map(({ ID, Spec }) => ({ value: ID, label: Spec.Name })) };
  return {
    label: 'Add a name',
    subject: `to ${only?.Spec.Name ?? 'a service'}`,
    permission: only ? `service update ${only.ID}` : ADMIN_ONLY,
    fields: [
      ...(only ? [] : [choice]),
      { name: 'name', label: 'Name', value: '' },
      { name: 'port', label: 'HTTP port in the container', value: only?.Spec.Labels?.[PORT] ?? '', attributes: { inputmode: 'numeric', placeholder: 'its current or published port' } },
    ],
    validate: ({ name, port }) => (!/^(\*\.)?[a-z\d-]+(\.[a-z\d-]+)+$/i.test(name) && `Enter a DNS name, such as photos.${proxy.LANDomain || 'example.org'}.`) ||
      (port !== '' && !(/^[1-9]\d*$/.test(port) && Number(port) <= 65535) && 'Enter a port from 1 to 65535.'),
    preview: (values) => namePreview(chosen(values), values, proxy.LANDomain),
    command: (values) => [
      'skep service update',
      ...Object.entries(nameLabels(chosen(values).Spec, values)).map(([key, value]) => `--label-add ${shellQuote(`${key}=${value}`)}`),
      chosen(values).Spec.Name,
    ].join(' '),
    run: async (values) => {
      const { ID, Spec } = chosen(values);
      await updateSpec(`services/${ID}`, (spec) => { spec.Labels = { ...spec.Labels, ...nameLabels(spec, values) }; }, { registryAuthFrom: 'spec' });
      return `Added ${values.name} to ${Spec.Name}.`;
    },
  };
}

/**
 * @param {Api.ProxyRoute} route
 * @returns {(Action | false | undefined)[]}
 */
export const routeActions = ({ Host, CertificateRetryable }) => [CertificateRetryable && {
  label: 'Retry',
  subject: `the certificate of ${Host}`,
  permission: ADMIN_ONLY,
  preview: () => h('p', {}, 'Orders it again now. Fix the cause first: at most four validations of a name may fail per hour.'),
  command: () => `skep proxy retry ${shellQuote(Host)}`,
  run: async () => {
    await post('skep/proxy/retry', { Name: Host });
    return `Ordering a certificate for ${Host}.`;
  },
}];

export async function downloadRoot() {
  try {
    const { Domain, Certificate } = await get('skep/proxy/ca');
    const href = `data:application/x-x509-ca-cert;base64,${btoa(Certificate)}`;
    Object.assign(document.createElement('a'), { href, download: `skep-${Domain}.crt` }).click();
  } catch (error) {
    showToast('critical', capitalize(errorMessage(error)));
  }
}
