// Reads and searches logs, as lines.

import { streamBytes, streamJson } from './api.js';

const TASK_ID = /com\.docker\.swarm\.task\.id=(\w+)/;
const HEADER_BYTES = 8;
const NEWLINE = 10;

/** @typedef {{stream: 'stdout' | 'stderr' | 'notice', time: string, taskId: string, text: string, source?: string}} LogLine */

/**
 * @param {number} stream the frame's type: 1 for stdout, 2 for stderr, 3 for an error of the daemon
 * @param {string} frame
 * @returns {LogLine}
 */
function parseFrame(stream, frame) {
  const fields = stream === 3 ? null : /^(\d\S+) (\S*) ?([^]*)$/.exec(frame);
  if (!fields) {
    return { stream: 'notice', time: '', taskId: '', text: frame.trimEnd() };
  }
  return {
    stream: stream === 2 ? 'stderr' : 'stdout',
    time: fields[1],
    taskId: TASK_ID.exec(fields[2])?.[1] ?? '',
    text: fields[3].trimEnd(),
  };
}

/**
 * @param {'service' | 'task'} kind
 * @param {string} id
 * @param {{tail: number, follow: boolean}} options
 * @param {AbortSignal} signal
 * @param {(line: LogLine) => void} onLine
 */
export function streamLogs(kind, id, options, signal, onLine) {
  const decoder = new TextDecoder();
  const parameters = { stdout: true, stderr: true, timestamps: true, details: true, ...options };
  let partial = new Uint8Array(0);
  return streamBytes(`${kind}s/${encodeURIComponent(id)}/logs`, parameters, signal, (chunk, contentType) => {
    const bytes = new Uint8Array(partial.length + chunk.length);
    bytes.set(partial);
    bytes.set(chunk, partial.length);
    // A container with a terminal has one stream, without frame headers.
    const raw = contentType.includes('raw-stream');
    const view = new DataView(bytes.buffer);
    /** @param {number} start */
    const frameEnd = (start) => {
      if (raw) {
        return bytes.indexOf(NEWLINE, start) + 1 || Infinity;
      }
      return start + HEADER_BYTES <= bytes.length ? start + HEADER_BYTES + view.getUint32(start + 4) : Infinity;
    };
    let start = 0;
    for (let end = frameEnd(0); end <= bytes.length; start = end, end = frameEnd(start)) {
      onLine(parseFrame(raw ? 1 : bytes[start], decoder.decode(bytes.subarray(raw ? start : start + HEADER_BYTES, end))));
    }
    partial = bytes.slice(start);
  });
}

/**
 * Searches the logs that the nodes keep, which include those of removed tasks.
 * @param {string} name a stack, service or task
 * @param {{tail: number, follow?: boolean, since?: string, grep?: string, node?: string}} options
 * @param {AbortSignal} signal
 * @param {(line: LogLine) => void} onLine
 */
export const searchLogs = (name, options, signal, onLine) =>
  streamJson(`skep/logs/${encodeURIComponent(name)}`, { ignorecase: true, ...options }, signal, (entry) => {
    if (entry.Warning) {
      onLine({ stream: 'notice', time: '', taskId: '', text: `Warning: ${entry.Warning}` });
    } else if (entry.Time) {
      const stream = entry.Stream === 'stderr' ? 'stderr' : 'stdout';
      onLine({ stream, time: entry.Time, taskId: entry.TaskID ?? '', source: entry.Source, text: (entry.Text ?? '').trimEnd() });
    }
  });
