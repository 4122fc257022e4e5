// Formats numbers, times and names for display.

const CONTROL_CHARACTERS = /(?![\n\t])[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;
const BYTE_UNITS = ['B', 'KiB', 'MiB', 'GiB', 'TiB', 'PiB'];
const NUMBERS = new Intl.NumberFormat('en');

/** Orders names as people do: node-2 before node-10. */
export const compareText = new Intl.Collator('en', { numeric: true }).compare;

/**
 * Escapes control and bidirectional characters, except newlines and tabs, as ControlCharacters does in Java.
 * @param {string} text
 */
export const escapeControls = (text) =>
  text.replace(CONTROL_CHARACTERS, (character) => `\\u${character.charCodeAt(0).toString(16).padStart(4, '0')}`);

/**
 * Quotes one argument of a shell command. Control characters need the $'…' syntax of bash and zsh.
 * @param {string} text
 */
export function shellQuote(text) {
  if (escapeControls(text) !== text) {
    return `$'${escapeControls(text.replace(/['\\]/g, '\\$&'))}'`;
  }
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", "'\\''")}'`;
}

/** @param {number} value */
export const formatNumber = (value) => NUMBERS.format(value);

/**
 * @param {number} count
 * @param {string} noun
 */
export const plural = (count, noun) => `${formatNumber(count)} ${noun}${count === 1 ? '' : 's'}`;

/** @param {string} text */
export const capitalize = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/** @param {number} bytes */
export function formatBytes(bytes) {
  let value = bytes;
  let unit = 0;
  while (value >= 1000 && unit < BYTE_UNITS.length - 1) {
    value /= 1024;
    unit++;
  }
  return `${value < 10 && unit > 0 ? value.toFixed(1) : Math.round(value)} ${BYTE_UNITS[unit]}`;
}

/** @param {number} cores */
export function formatCores(cores) {
  if (cores < 0.001) {
    return 'idle';
  }
  return plural(Number(cores.toFixed(cores < 0.01 ? 3 : 2)), 'core');
}

/** @param {number} fraction */
export const formatPercent = (fraction) => `${Math.round(100 * fraction)}%`;

/** @param {number} millis */
export function formatDuration(millis) {
  const seconds = Math.max(0, Math.round(millis / 1000));
  const minutes = Math.round(seconds / 60);
  const hours = Math.round(minutes / 60);
  if (seconds < 90) {
    return `${seconds} s`;
  }
  if (minutes < 90) {
    return `${minutes} min`;
  }
  return hours < 48 ? `${hours} h` : `${Math.round(hours / 24)} days`;
}

/** @param {string | number} time */
export const formatDateTime = (time) => new Date(time).toLocaleString(undefined, { dateStyle: 'medium', timeStyle: 'medium' });

/** @param {string | number} time */
export const formatClock = (time) => new Date(time).toTimeString().slice(0, 8);

/**
 * Returns an image name without its digest and Docker Hub's prefix.
 * @param {string | undefined} name
 */
export const shortImage = (name = '') => name.replace(/@sha256:[0-9a-f]+$/, '').replace(/^docker\.io\/(library\/)?/, '');

/** @param {unknown} error */
export const errorMessage = (error) => (error instanceof Error ? error.message : String(error));
