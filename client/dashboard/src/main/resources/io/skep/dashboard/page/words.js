// How numbers, times and names are written.

export const count = (number, one, many = `${one}s`) => `${number} ${number === 1 ? one : many}`;

export function bytes(number) {
  const units = ['B', 'KB', 'MB', 'GB', 'TB'];
  let value = number;
  let unit = 0;
  while (value >= 1000 && unit < units.length - 1) {
    value /= 1024;
    unit++;
  }
  return `${value < 10 && unit > 0 ? value.toFixed(1) : Math.round(value)} ${units[unit]}`;
}

export const cores = (number) => `${number < 10 ? number.toFixed(2) : number.toFixed(1)}`;

export function ago(time, now = Date.now()) {
  const seconds = Math.max(0, Math.round((now - Date.parse(time)) / 1000));
  if (seconds < 90) {
    return `${seconds} s`;
  }
  const minutes = Math.round(seconds / 60);
  if (minutes < 90) {
    return `${minutes} min`;
  }
  const hours = Math.round(minutes / 60);
  return hours < 48 ? `${hours} h` : `${Math.round(hours / 24)} days`;
}

const ARCHITECTURES = { x86_64: 'amd64', aarch64: 'arm64', armv7l: 'arm/v7', armv6l: 'arm/v6' };

export const platform = (description) => {
  const { OS: system, Architecture: architecture } = description.Platform ?? {};
  return architecture ? `${system}/${ARCHITECTURES[architecture] ?? architecture}` : '';
};

/** An image as people say it: without the digest that the docker command adds. */
export const image = (name) => (name ?? '').replace(/@sha256:[0-9a-f]+$/, '').replace(/^docker\.io\/(library\/)?/, '');

const CONTROLS = /(?![\n\t])[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;

/** Escapes control and bidirectional characters, except newlines and tabs, as ControlCharacters does in Java. */
export const escaped = (text) => String(text).replace(CONTROLS, (c) => `\\u${c.charCodeAt(0).toString(16).padStart(4, '0')}`);

/** A word of a command, in a way in which each shell takes it as one. Control characters need the $'…' of bash and zsh. */
export function word(text) {
  if (escaped(text) !== text) {
    return `$'${escaped(text.replace(/['\\]/g, '\\$&'))}'`;
  }
  return /^[\w@%+=:,./-]+$/.test(text) ? text : `'${text.replaceAll("'", `'\\''`)}'`;
}

export const port = (each) =>
  `${each.PublishedPort ?? '?'}→${each.TargetPort}${each.Protocol === 'tcp' ? '' : `/${each.Protocol}`}`;
