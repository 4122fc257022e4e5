// The files of a Compose project in the editor. Their content stays Base64, so a file that is not edited keeps its bytes.

/** @typedef {Required<NonNullable<Api.Get<'stacks/NAME/source'>['Project']>>} StackFiles only a request may omit fields */
/** @typedef {Required<StackFiles['Files'][number]>} ProjectFile */
/** @typedef {Omit<StackFiles, 'Files'> & {Files: ProjectFile[]}} Project */

const COMPOSE_FILE = /^(docker-)?(compose|stack)\.ya?ml$/i;
const OVERRIDE_FILE = /^(docker-)?compose\.override\.ya?ml$/i;
/** Browsers drop the dot when they download .env, and apps publish it as an example. */
const DOT_ENV = /^(\.?env(\.(example|sample|txt))?|example\.env)$/i;

/** @type {WeakMap<ProjectFile, string | null>} */
const texts = new WeakMap();

/**
 * @param {string} path
 * @param {ProjectFile['Kind']} [kind]
 * @returns {ProjectFile}
 */
export const emptyFile = (path, kind = /(^|[./])env($|\.)/i.test(path) ? 'variables' : 'other') =>
  ({ Path: path, Kind: kind, Mode: kind === 'variables' ? 0o600 : path.endsWith('.sh') ? 0o755 : 0o644, Content: '' });

/** @returns {Project} */
export const emptyProject = () => ({
  Origin: { Host: '', Directory: '', Commit: '' },
  Files: [emptyFile('compose.yaml', 'compose')],
  ComposeFiles: ['compose.yaml'],
  EnvFiles: [],
  Omitted: [],
  Profiles: [],
  IgnoredKeys: [],
});

/** @param {Uint8Array} bytes */
const toBase64 = (bytes) => btoa(Array.from(bytes, (byte) => String.fromCharCode(byte)).join(''));

/** @param {string} base64 of UTF-8, or of UTF-16 with a byte order mark */
function decode(base64) {
  const bytes = Uint8Array.from(atob(base64), (character) => character.charCodeAt(0));
  const encoding = bytes[0] === 0xff && bytes[1] === 0xfe ? 'utf-16le' : bytes[0] === 0xfe && bytes[1] === 0xff ? 'utf-16be' : 'utf-8';
  try {
    return new TextDecoder(encoding, { fatal: true }).decode(bytes);
  } catch {
    return null;
  }
}

/**
 * Returns a file's text with the line ends of a text area, or null if it is binary.
 * @param {ProjectFile} file
 */
export function textOf(file) {
  if (!texts.has(file)) {
    texts.set(file, decode(file.Content)?.replaceAll('\r\n', '\n') ?? null);
  }
  return texts.get(file) ?? null;
}

/**
 * Returns a file with another text, and with its own line ends.
 * @param {ProjectFile} file
 * @param {string} text
 */
export const withText = (file, text) =>
  ({ ...file, Content: toBase64(new TextEncoder().encode(decode(file.Content)?.includes('\r\n') ? text.replaceAll('\n', '\r\n') : text)) });

/**
 * @param {Project} project
 * @param {string} path
 */
export const fileAt = (project, path) => project.Files.find((file) => file.Path === path);

/**
 * Adds or replaces a file.
 * @param {Project} project
 * @param {ProjectFile} file
 * @returns {Project}
 */
export function withFile(project, file) {
  if (fileAt(project, file.Path)) {
    return { ...project, Files: project.Files.map((other) => (other.Path === file.Path ? file : other)) };
  }
  return OVERRIDE_FILE.test(file.Path)
    ? { ...project, Files: [...project.Files, { ...file, Kind: 'compose' }], ComposeFiles: [...project.ComposeFiles, file.Path] }
    : { ...project, Files: [...project.Files, file] };
}

/**
 * @param {Project} project
 * @param {string} path
 * @returns {Project}
 */
export const withoutFile = (project, path) => ({
  ...project,
  Files: project.Files.filter((file) => file.Path !== path),
  ComposeFiles: project.ComposeFiles.filter((other) => other !== path),
  EnvFiles: project.EnvFiles.filter((other) => other !== path),
});

/**
 * Adds uploaded files. A browser tells only their names, so each replaces the one path of the project that has its name.
 * @param {Project} project
 * @param {{name: string, bytes: Uint8Array}[]} uploads
 */
export function withUploads(project, uploads) {
  const [mainPath] = project.ComposeFiles;
  const main = uploads.find(({ name }) => COMPOSE_FILE.test(name))
    ?? (fileAt(project, mainPath)?.Content ? undefined : uploads.find(({ name }) => /\.ya?ml$/i.test(name)));
  const known = [...new Set([...project.Files.map((file) => file.Path), ...project.Omitted])];
  return uploads.reduce((result, upload) => {
    const name = DOT_ENV.test(upload.name) && !uploads.some((other) => other.name === '.env') ? '.env' : upload.name;
    const matches = known.filter((path) => `/${path}`.endsWith(`/${name}`));
    const path = upload === main ? mainPath : matches.length === 1 && name !== '.env' ? matches[0] : name;
    return withFile(result, { ...(fileAt(result, path) ?? emptyFile(path)), Content: toBase64(upload.bytes) });
  }, project);
}
