// The log of a service or a task, as it comes. Whatever a program writes is text here.

import { stream } from './api.js';
import { cluster, taskName } from './cluster.js';
import { h } from './dom.js';
import { escaped } from './words.js';

const LINES_MAX = 5000;
const TAIL = 500;
const ESCAPES = /\x1b(?:\[[0-?]*[ -/]*[@-~]|\][^\x07\x1b]*(?:\x07|\x1b\\)?|.)|[\x00-\x08\x0b-\x1f\x7f]/g;
const TASK_ID = /com\.docker\.swarm\.task\.id=(\w+)/;

/** Cuts what comes into lines. With a terminal in the container there is one stream, else each piece says which it is of. */
function cutter(take) {
  let rest = new Uint8Array(0);
  return (bytes, type) => {
    const all = new Uint8Array(rest.length + bytes.length);
    all.set(rest);
    all.set(bytes, rest.length);
    let at = 0;
    const raw = type.includes('raw-stream');
    const view = new DataView(all.buffer);
    for (;;) {
      const end = raw ? all.indexOf(10, at) + 1 : at + 8 <= all.length ? at + 8 + view.getUint32(at + 4) : 0;
      if (!end || end > all.length) {
        break;
      }
      take(raw ? 1 : all[at], new TextDecoder().decode(all.subarray(raw ? at : at + 8, end)));
      at = end;
    }
    rest = all.slice(at);
  };
}

/** A line begins with its time, and then says whose it is, unless the engine itself has something to tell. */
function parse(kind, text) {
  if (kind === 3) {
    return { kind, stamp: '', time: '', who: '', text: text.trimEnd() };
  }
  const [, time, details, message] = /^(\S+) (\S*) ?([^]*)$/.exec(text) ?? [null, '', '', text];
  const task = cluster.tasks.get(TASK_ID.exec(details)?.[1]);
  return { kind, stamp: time, time: time.slice(11, 19), who: task ? taskName(task) : '', text: message.replace(ESCAPES, '').trimEnd() };
}

class LogView {
  constructor(node, path, several) {
    this.several = several;
    this.path = path;
    this.wanted = '';
    this.lines = [];
    this.waiting = [];
    this.end = new AbortController();
    this.field = document.createElement('input');
    Object.assign(this.field, { type: 'search', placeholder: 'Search logs', oninput: () => this.find(this.field.value) });
    this.field.setAttribute('aria-label', 'Search logs');
    this.counted = document.createElement('span');
    this.counted.className = 'quiet';
    this.counted.setAttribute('role', 'status');
    this.list = document.createElement('div');
    this.list.className = 'log';
    this.list.tabIndex = 0;
    this.list.setAttribute('role', 'log');
    this.list.setAttribute('aria-live', 'off');
    this.list.setAttribute('aria-label', 'Log lines');
    const head = document.createElement('div');
    head.className = 'search';
    head.append(this.field, this.counted);
    node.append(head, this.list);
    this.read();
  }

  async read() {
    const cut = cutter((kind, text) => {
      this.waiting.push(parse(kind, text));
      this.waiting.length === 1 && setTimeout(() => this.show(), 50);
    });
    const wanted = { stdout: 1, stderr: 1, follow: 1, timestamps: 1, details: 1, tail: TAIL };
    try {
      await stream(this.path, wanted, this.end.signal, cut);
      this.note('End of logs.');
    } catch (error) {
      error.name === 'AbortError' || this.note(error.message);
    }
  }

  note(text) {
    this.waiting.push({ kind: 3, stamp: '', time: '', who: '', text });
    this.show();
  }

  show() {
    const atEnd = this.list.scrollHeight - this.list.scrollTop - this.list.clientHeight < 30;
    this.waiting.splice(0).slice(-LINES_MAX).forEach((line) => this.place(this.make(line)));
    this.lines.splice(0, Math.max(0, this.lines.length - LINES_MAX)).forEach((line) => line.node.remove());
    if (atEnd) {
      this.list.scrollTop = this.list.scrollHeight;
    }
    this.count();
  }

  /** Each board sends its own lines in their order; here they stand in that of their times. */
  place(line) {
    let at = this.lines.length;
    while (at > 0 && line.stamp && this.lines[at - 1].stamp > line.stamp) {
      at--;
    }
    this.list.insertBefore(line.node, this.lines[at]?.node ?? null);
    this.lines.splice(at, 0, line);
  }

  make(line) {
    line.text = escaped(line.text);
    line.node = document.createElement('p');
    line.node.className = { 2: 'error', 3: 'notice' }[line.kind] ?? '';
    const time = document.createElement('time');
    time.textContent = escaped(line.time);
    const who = document.createElement('b');
    who.textContent = this.several ? line.who : '';
    line.body = document.createElement('span');
    line.node.append(time, who, line.body);
    this.match(line);
    return line;
  }

  /** Shows a line if it has what is looked for, with that marked. */
  match(line) {
    const parts = [];
    const lower = line.text.toLowerCase();
    let from = 0;
    for (let at = this.wanted ? lower.indexOf(this.wanted) : -1; at >= 0; at = lower.indexOf(this.wanted, from)) {
      const mark = document.createElement('mark');
      mark.textContent = line.text.slice(at, at + this.wanted.length);
      parts.push(line.text.slice(from, at), mark);
      from = at + this.wanted.length;
    }
    line.node.hidden = this.wanted !== '' && !parts.length && !line.who.toLowerCase().includes(this.wanted);
    line.body.replaceChildren(...parts, line.text.slice(from));
  }

  find(text) {
    this.wanted = text.toLowerCase();
    this.lines.forEach((line) => this.match(line));
    this.list.scrollTop = this.list.scrollHeight;
    this.count();
  }

  count() {
    const shown = this.wanted ? this.lines.filter((line) => !line.node.hidden).length : 0;
    this.counted.textContent = this.wanted ? `${shown} of ${this.lines.length} lines` : '';
  }
}

/** Returns the log of a service or a task. */
export const log = (kind, id) => {
  let view;
  return h('div', {
    key: 'log',
    own: true,
    class: 'reader',
    made: (node) => { view = new LogView(node, `${kind}s/${id}/logs`, kind === 'service'); node.leave = () => view.end.abort(); },
  });
};
