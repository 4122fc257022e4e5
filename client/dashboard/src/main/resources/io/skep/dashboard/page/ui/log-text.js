// The text of a log line in colour. Every colour becomes one of the theme's, so that it is legible in light and dark.

import { h } from '../lib/dom.js';
import { escapeControls } from '../lib/format.js';

/* eslint-disable no-control-regex -- they match terminal escape sequences */
const ESCAPES = /\x1b(?:\[[0-?]*[ -/]*[@-~]|\][^\x07\x1b]*(?:\x07|\x1b\\)?|\([0B])/g;
const STYLE_ESCAPE = /\x1b\[([\d;]*)m/;
/* eslint-enable no-control-regex */
const LEVEL = /\b(?:EMERG|PANIC|FATAL|CRIT(?:ICAL)?|ERR(?:OR)?|WARN(?:ING)?)\b|(?<=\[|level"?[=:] ?"?)(?:emerg|panic|fatal|crit|error|warn(?:ing)?)\b/;
/** In ANSI's order, in which the bits mean red, green and blue. White is the colour of normal text. */
const COLOURS = ['quiet', 'red', 'green', 'yellow', 'blue', 'magenta', 'cyan', ''];
/** A line with more styles is shown without any, which bounds the number of elements. */
const RUNS_MAX = 64;

/** @typedef {{colour: string, bold: boolean}} Style */
/** @typedef {Style & {text: string}} Run */

/** @type {Style} */
const PLAIN = { colour: '', bold: false };

/** @param {string} text */
export const plainText = (text) => escapeControls(text.replace(ESCAPES, ''));

/** @param {number[]} channels red, green and blue */
function nearestColour(channels) {
  const threshold = 0.6 * Math.max(...channels);
  return COLOURS[channels.reduce((bits, value, index) => bits + (value > threshold ? 2 ** index : 0), 0)];
}

/** @param {number} index into xterm's 256 colours */
function indexedColour(index = 7) {
  if (index < 16) {
    return COLOURS[index % 8];
  }
  return index < 232 ? nearestColour([36, 6, 1].map((unit) => Math.floor((index - 16) / unit) % 6)) : COLOURS[0];
}

/**
 * @param {Style} style
 * @param {number[]} codes the parameters of an SGR sequence
 * @returns {Style}
 */
function applyCodes({ colour, bold }, codes) {
  const style = { colour, bold };
  for (let at = 0; at < codes.length; at++) {
    const code = codes[at];
    if (code === 0) {
      Object.assign(style, PLAIN);
    } else if (code === 1 || code === 22) {
      style.bold = code === 1;
    } else if (code === 38 || code === 48) {
      const indexed = codes[at + 1] === 5;
      if (code === 38) {
        style.colour = indexed ? indexedColour(codes[at + 2]) : nearestColour(codes.slice(at + 2, at + 5));
      }
      at += indexed ? 2 : 4;
    } else if ((code >= 30 && code <= 39) || (code >= 90 && code <= 97)) {
      style.colour = COLOURS[code % 10] ?? '';
    }
  }
  return style;
}

/**
 * Most programs write no colours without a terminal, so this colours their level.
 * @param {string} text
 * @returns {Run[]}
 */
function levelRuns(text) {
  const level = LEVEL.exec(text);
  return level ? [
    { ...PLAIN, text: text.slice(0, level.index) },
    { colour: /^w/i.test(level[0]) ? 'yellow' : 'red', bold: true, text: level[0] },
    { ...PLAIN, text: text.slice(level.index + level[0].length) },
  ] : [{ ...PLAIN, text }];
}

/**
 * @param {string} line
 * @returns {Run[]}
 */
function runsOf(line) {
  const parts = line.split(STYLE_ESCAPE);
  if (parts.length === 1 || parts.length > 2 * RUNS_MAX) {
    return levelRuns(plainText(line));
  }
  const runs = [{ ...PLAIN, text: plainText(parts[0]) }];
  for (let at = 1; at < parts.length; at += 2) {
    runs.push({ ...applyCodes(runs[runs.length - 1], parts[at].split(';').map(Number)), text: plainText(parts[at + 1]) });
  }
  return runs;
}

/**
 * @param {string} line with its escape sequences
 * @param {string} [term] in lower case; it is marked, also where it spans several colours
 */
export function logText(line, term = '') {
  const runs = runsOf(line);
  const lower = term && runs.map((run) => run.text).join('').toLowerCase();
  let match = term ? lower.indexOf(term) : -1;
  let offset = 0;
  return h('span', {}, runs.map(({ text, colour, bold }) => {
    const parts = [];
    let from = 0;
    while (match >= 0 && match - offset < text.length && from < text.length) {
      const [start, end] = [Math.max(0, match - offset), match - offset + term.length];
      parts.push(text.slice(from, start), h('mark', {}, text.slice(start, end)));
      from = end;
      if (end <= text.length) {
        match = lower.indexOf(term, offset + end);
      }
    }
    parts.push(text.slice(from));
    offset += text.length;
    return colour || bold ? h(bold ? 'strong' : 'span', { class: colour }, parts) : parts;
  }));
}
