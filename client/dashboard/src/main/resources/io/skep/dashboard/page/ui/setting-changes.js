// The changes to a service's settings, in the words of a Compose file.

import { h } from '../lib/dom.js';
import { capitalize, formatBytes, formatCores, shellQuote, shortImage } from '../lib/format.js';
import { poll } from '../lib/query.js';
import { dataName } from '../state/data-names.js';
import { breakable } from './components.js';

/** @typedef {Api.Item<Api.StackChange['Fields']>} Field */

/** These hold the user's own text. */
const FREE_TEXT = /^(Env|Labels|ContainerSpec\.Labels)\.(?!io\.skep\.)|^Access to /;
const DIGEST = /\b(sha256:)?[0-9a-f]{32,}\b/g;

/** @type {[RegExp, string][]} by the path in the spec */
const LABELS = [
  [/^Env\./, 'Variable '], [/^Labels\./, 'Label '], [/^ContainerSpec\.Labels\./, 'Container label '],
  [/^Mode\.\w+\.(Replicas|TotalCompletions)$/, 'Replicas'], [/^Args$/, 'Command'], [/^Command$/, 'Entry point'],
  [/^Mounts$/, 'Mount'], [/^EndpointSpec\.Ports$/, 'Port'], [/^Networks$/, 'Network'], [/^Secrets$/, 'Secret'], [/^Configs$/, 'Config'],
  [/^Resources\.Limits\.MemoryBytes$/, 'Memory limit'], [/^Resources\.Reservations\.MemoryBytes$/, 'Reserved memory'],
  [/^Resources\.Limits\.NanoCPUs$/, 'CPU limit'], [/^Resources\.Reservations\.NanoCPUs$/, 'Reserved CPU'], [/^Access to /, 'Access to '],
];

/** @param {string} target an ID or a name */
const networkName = (target) => poll('networks').data?.find((/** @type {{Id: string}} */ { Id }) => Id === target)?.Name ?? target;

/** @type {Record<string, (item: any) => string>} by path */
const ITEMS = {
  Mounts: ({ Source, Target, ReadOnly, Type }) => `${Source ? dataName(Source).name : Type} at ${Target}${ReadOnly ? ', read-only' : ''}`,
  'EndpointSpec.Ports': ({ PublishedPort, TargetPort, Protocol = 'tcp', PublishMode }) =>
    `${PublishedPort ? `${PublishedPort}:` : ''}${TargetPort}/${Protocol}${PublishMode === 'host' ? ', on its own node' : ''}`,
  Networks: ({ Target, Aliases = [] }) => `${networkName(Target)}${Aliases.length > 0 ? ` as ${Aliases.join(', ')}` : ''}`,
  Secrets: ({ SecretName, File }) => `${SecretName}${File ? ` at ${File.Name}` : ''}`,
  Configs: ({ ConfigName, File }) => `${ConfigName}${File ? ` at ${File.Name}` : ''}`,
};

/** @param {string} name such as UpdateConfig.FailureAction */
const words = (name) => name.replace(/([a-z])([A-Z])/g, '$1 $2').replaceAll('.', ' ').replace(/\b[A-Z](?=[a-z])/g, (letter) => letter.toLowerCase());

/** @param {string} path */
function labelOf(path) {
  const known = LABELS.find(([pattern]) => pattern.test(path));
  return known ? path.replace(...known) : capitalize(path.includes('/') ? path : words(path));
}

/**
 * @param {unknown} value
 * @returns {string}
 */
function describe(value) {
  if (Array.isArray(value)) {
    return value.map(describe).join('; ') || 'none';
  }
  return value && typeof value === 'object'
    ? Object.entries(value).map(([name, member]) => `${words(name)} ${describe(member)}`).join(', ') || 'set'
    : String(value);
}

/**
 * @param {string} path
 * @param {string} text JSON, if it is a list or an object
 */
function structured(path, text) {
  let value;
  try {
    value = JSON.parse(text);
  } catch {
    return text;
  }
  if (ITEMS[path]) {
    return [value].flat().map(ITEMS[path]).join('; ') || 'none';
  }
  return /^(Args|Command|Healthcheck\.Test)$/.test(path) ? value.map(shellQuote).join(' ') : describe(value);
}

/**
 * @param {string} path
 * @param {string} text
 */
function valueOf(path, text) {
  if (text === '' || FREE_TEXT.test(path)) {
    return text;
  }
  if (/Bytes$|NanoCPUs$/.test(path) && /^[1-9]\d*$/.test(text)) {
    return path.endsWith('Bytes') ? formatBytes(Number(text)) : formatCores(Number(text) / 1e9);
  }
  return (/^[[{]/.test(text) ? structured(path, text) : shortImage(text)).replace(DIGEST, '…');
}

/**
 * Returns the lines of a field, without and with the change.
 * @param {Field} field
 */
function fieldLines({ Path, Before, After }) {
  const [before, after] = [Before, After].map((text) => valueOf(Path, text));
  const suffix = before === after && Before !== After ? `, ${Path === 'Image' ? 'another build' : 'changed'}` : '';
  return [before && h('del', {}, breakable(`- ${labelOf(Path)}: ${before}`)), after && h('ins', {}, breakable(`+ ${labelOf(Path)}: ${after}${suffix}`))];
}

/** @param {Field[]} fields */
export function settingChanges(fields) {
  // The platforms follow from the image, and the counter only replaces the tasks.
  const shown = fields.filter(({ Path }) => Path !== 'Placement.Platforms' && Path !== 'ForceUpdate');
  return [
    shown.length > 0 && h('div', { class: 'diff' }, shown.map(fieldLines)),
    fields.some(({ Path }) => Path === 'ForceUpdate') && h('p', {}, 'Its containers are replaced.'),
  ];
}
