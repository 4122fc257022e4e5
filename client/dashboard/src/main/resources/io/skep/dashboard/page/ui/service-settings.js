// A service's settings: container, environment, mounts, placement, limits and policies.

import { h } from '../lib/dom.js';
import { formatBytes, formatCores, formatDuration, shellQuote, shortImage } from '../lib/format.js';
import { poll } from '../lib/query.js';
import { redraw } from '../lib/redraw.js';
import { denialReason } from '../state/permissions.js';
import { card, code, codeLines, empty, joined, labelLines, link, properties, quiet, relativeTime } from './components.js';
import { portLinks } from './service-table.js';

/** Variables that are masked until the user asks, because a dashboard is often left open on a screen. */
const SENSITIVE = /^[^=]*(pass|pwd|secret|token|key|credential|auth)[^=]*=|:\/\/[^/\s]*:[^/\s]*@/i;

let revealedServiceId = '';

/** @param {Api.Service} service */
export function describeUpdatePolicy(service) {
  const { Parallelism = 1, Order } = service.Spec.UpdateConfig ?? {};
  const pace = Parallelism === 0 ? 'all at once' : `${Parallelism === 1 ? 'one' : Parallelism} at a time`;
  return `${pace}; ${Order === 'start-first' ? 'each new task starts before the old one stops' : 'each old task stops before the new one starts'}`;
}

/** @param {Api.Resources} [resources] */
const describeResources = ({ NanoCPUs, MemoryBytes, Pids } = {}) =>
  joined([NanoCPUs ? formatCores(NanoCPUs / 1e9) : '', MemoryBytes ? formatBytes(MemoryBytes) : '', Pids ? `${Pids} processes` : '']);

/** @param {Api.Service} service */
function describeMode({ Spec: { Mode } }) {
  if (Mode.Global || Mode.GlobalJob) {
    return `global${Mode.GlobalJob ? ' job' : ''}, one task per node`;
  }
  return Mode.ReplicatedJob ? 'replicated job' : 'replicated';
}

/** @param {Api.Service} service */
function networkNames(service) {
  const attachments = service.Spec.TaskTemplate.Networks ?? [];
  /** @type {Api.Network[]} */
  const networks = (attachments.length > 0 && poll('networks', {}, 30_000).data) || [];
  return joined(attachments.map(({ Target }) => networks.find((network) => network.Id === Target)?.Name ?? Target));
}

/** @param {Api.Mount} mount */
const mountLine = ({ Type, Source, Target, ReadOnly }) => h('div', {},
  Source && [Type === 'volume' && !Source.includes('{{') ? link(code(Source), 'volume', Source) : code(Source), ' → '],
  code(Target), ' ', quiet(Type, ReadOnly && ', read-only'));

/** @param {Api.Service} service */
export function environmentCard(service) {
  const variables = service.Spec.TaskTemplate.ContainerSpec?.Env ?? [];
  const revealed = revealedServiceId === service.ID;
  const toggle = () => {
    revealedServiceId = revealed ? '' : service.ID;
    redraw();
  };
  const aside = variables.some((variable) => SENSITIVE.test(variable)) &&
    h('button', { type: 'button', class: 'small', onclick: toggle }, revealed ? 'Hide values' : 'Show values');
  return card({ title: 'Environment', aside }, variables.length === 0
    ? empty(denialReason(`service rm ${service.ID}`) ? 'No variables, or they are hidden from your role.' : 'No variables.')
    : h('div', { class: 'body' }, codeLines(variables.map((variable) =>
      (revealed || !SENSITIVE.test(variable) ? variable : `${variable.split('=', 1)[0]}=••••••••`)))));
}

/** @param {Api.Service} service */
export function settingsCard(service) {
  const { ContainerSpec: container, Resources: resources, Placement: placement, RestartPolicy: restart } = service.Spec.TaskTemplate;
  const limits = describeResources(resources?.Limits);
  const healthCheck = container?.Healthcheck?.Test ?? [];
  return card('Settings', properties([
    ['Image', code(shortImage(container?.Image))],
    ['Digest', codeLines(container?.Image.match(/(?<=@)sha256:\w+$/) ?? [])],
    ['Mode', describeMode(service)],
    ['Ports', portLinks(service)],
    ['Command', codeLines([[...(container?.Command ?? []), ...(container?.Args ?? [])].map(shellQuote).join(' ')].filter(Boolean))],
    ['User', container?.User],
    ['Mounts', container?.Mounts?.map(mountLine)],
    ['Networks', networkNames(service)],
    ['Secrets', joined((container?.Secrets ?? []).map((secret) => secret.SecretName))],
    ['Configs', joined((container?.Configs ?? []).map((config) => config.ConfigName))],
    ['Constraints', codeLines(placement?.Constraints)],
    ['Spread over', codeLines(placement?.Preferences?.map((preference) => preference.Spread.SpreadDescriptor))],
    ['Per node', placement?.MaxReplicas ? `at most ${placement.MaxReplicas}` : ''],
    ['Limits', limits.length > 0 ? limits : quiet('none')],
    ['Reservations', describeResources(resources?.Reservations)],
    ['Health check', healthCheck.length > 1 && code(healthCheck.slice(1).join(' '))],
    ['Restart', joined([
      restart?.Condition ?? 'any',
      restart?.Delay ? `after ${formatDuration(restart.Delay / 1e6)}` : '',
      restart?.MaxAttempts ? `at most ${restart.MaxAttempts} times` : '',
    ])],
    ['Updates', `${describeUpdatePolicy(service)}; on failure: ${service.Spec.UpdateConfig?.FailureAction ?? 'pause'}`],
    ['Labels', labelLines(service.Spec.Labels)],
    ['Changed', relativeTime(service.UpdatedAt)],
    ['ID', code(service.ID)],
  ]));
}
