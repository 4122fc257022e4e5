// A shell in a container: what its screen has as elements, and what is typed as bytes.

import { call, get, openTerminal as connect } from './lib/api.js';
import { announce as say } from './lib/dom.js';
import { Screen } from './screen.js';

const SHELL = ['sh', '-c', 'command -v bash >/dev/null && exec bash; exec sh'];
const KEYS = {
  ArrowUp: 'A', ArrowDown: 'B', ArrowRight: 'C', ArrowLeft: 'D', Home: 'H', End: 'F',
  Insert: '2~', Delete: '3~', PageUp: '5~', PageDown: '6~',
  F5: '15~', F6: '17~', F7: '18~', F8: '19~', F9: '20~', F10: '21~', F11: '23~', F12: '24~',
};
const PLAIN_KEYS = { Enter: '\r', Backspace: '\x7f', Tab: '\t', Escape: '\x1b', F1: '\x1bOP', F2: '\x1bOQ', F3: '\x1bOR', F4: '\x1bOS' };
const TOUCH_KEYS = { Esc: 'Escape', Tab: 'Tab', '↑': 'ArrowUp', '↓': 'ArrowDown', '←': 'ArrowLeft', '→': 'ArrowRight' };
const SPOKEN_MAX = 400;

function colour(value) {
  if (typeof value === 'string') {
    return value;
  }
  if (value < 16) {
    return `var(--c${value})`;
  }
  const step = (part) => (part ? 55 + 40 * part : 0);
  return value < 232
    ? `rgb(${step(Math.floor((value - 16) / 36))} ${step(Math.floor((value - 16) / 6) % 6)} ${step((value - 16) % 6)})`
    : `rgb(${Array(3).fill(8 + 10 * (value - 232)).join(' ')})`;
}

function piece(text, look, cursor) {
  if (!look.key && !cursor) {
    return text;
  }
  const span = document.createElement('span');
  span.textContent = text;
  span.className = ['bold', 'dim', 'italic', 'underline', 'struck'].filter((name) => look[name]).join(' ') + (cursor ? ' cursor' : '');
  const fore = look.fore === undefined ? undefined : colour(look.fore + (look.bold && look.fore < 8 ? 8 : 0));
  const back = look.back === undefined ? undefined : colour(look.back);
  if (look.inverse) {
    span.style.color = back ?? 'var(--screen)';
    span.style.background = fore ?? 'var(--glow)';
  } else {
    fore && (span.style.color = fore);
    back && (span.style.background = back);
  }
  return span;
}

/** The elements of a line: one for each stretch that looks the same. */
function pieces(line, cursorAt) {
  const parts = [];
  let from = 0;
  for (let x = 1; x <= line.text.length; x++) {
    if (x === line.text.length || line.styles[x] !== line.styles[from] || x === cursorAt || x - 1 === cursorAt) {
      parts.push(piece(line.text.slice(from, x).join(''), line.styles[from], from === cursorAt));
      from = x;
    }
  }
  return parts;
}

export class TerminalView {
  constructor(node, task) {
    this.node = node;
    this.task = task;
    this.control = false;
    this.drawn = [];
    this.pastShown = 0;
    this.screen = new Screen(80, 24, (text) => this.send(text));
    this.view = document.createElement('div');
    this.view.className = 'screen';
    this.past = document.createElement('div');
    this.lines = document.createElement('div');
    this.input = document.createElement('textarea');
    Object.assign(this.input, { autocapitalize: 'off', autocomplete: 'off', spellcheck: false, rows: 1 });
    this.input.setAttribute('autocorrect', 'off');
    this.input.setAttribute('aria-label', 'Terminal. Press Shift+Escape to leave it.');
    this.view.setAttribute('aria-hidden', 'true');
    this.view.append(this.past, this.lines);
    this.state = document.createElement('p');
    this.state.className = 'quiet';
    this.state.setAttribute('role', 'status');
    this.state.textContent = 'Opening a shell …';
    node.append(this.view, this.input, this.touchKeys(), this.state);
    this.view.onclick = () => String(getSelection()) || this.input.focus();
    this.input.onkeydown = (event) => this.key(event);
    this.input.oninput = (event) => event.isComposing || this.typed();
    this.input.addEventListener('compositionend', () => this.typed());
    this.input.onpaste = (event) => this.paste(event);
    this.sizes = new ResizeObserver(() => this.fit());
    requestAnimationFrame(() => this.open());
  }

  touchKeys() {
    const row = document.createElement('p');
    row.className = 'actions touch';
    const button = (name, run) => {
      const made = document.createElement('button');
      made.type = 'button';
      made.textContent = name;
      made.onclick = () => { run(made); this.input.focus(); };
      row.append(made);
    };
    button('Ctrl', (made) => { this.control = !this.control; made.setAttribute('aria-pressed', this.control); this.controlKey = made; });
    Object.entries(TOUCH_KEYS).forEach(([name, key]) => button(name, () => this.press(key)));
    return row;
  }

  async open() {
    this.fit();
    try {
      const made = await call('POST', `containers/${this.task.container}/exec`, {}, {
        AttachStdin: true, AttachStdout: true, AttachStderr: true, Tty: true, Cmd: SHELL, Env: ['TERM=xterm-256color'],
        ConsoleSize: [this.screen.rows, this.screen.columns],
      });
      this.id = (await made.json()).Id;
    } catch (error) {
      this.ended(error.message);
      return;
    }
    if (!this.node.isConnected) {
      return;
    }
    const decoder = new TextDecoder();
    this.socket = connect(this.id);
    this.socket.onopen = () => this.input.focus();
    let begun = false;
    this.socket.onmessage = (event) => {
      if (!begun) {
        // Before it says something it may not run yet, and has no size.
        begun = true;
        this.state.textContent = '';
        this.sizes.observe(this.view);
        this.resize();
      }
      this.screen.write(decoder.decode(event.data, { stream: true }));
      this.soon();
    };
    this.socket.onclose = (event) => this.close(event);
  }

  async close(event) {
    if (event.reason) {
      let reason = event.reason;
      try {
        reason = JSON.parse(reason).message;
      } catch {
        // It was cut off, or is no JSON: it is told as it is.
      }
      this.ended(reason);
      return;
    }
    const { ExitCode: code } = await get(`exec/${encodeURIComponent(this.id)}/json`).catch(() => ({}));
    this.ended(code ? `The shell exited with code ${code}.` : 'The shell exited.');
  }

  ended(text) {
    this.sizes.disconnect();
    this.screen.visible = false;
    this.soon();
    this.state.textContent = `${text} `;
    const again = document.createElement('button');
    again.type = 'button';
    again.textContent = 'Open a new shell';
    again.onclick = () => {
      this.screen.reset();
      this.drawn = [];
      this.past.replaceChildren();
      this.pastShown = 0;
      this.state.textContent = 'Opening a shell …';
      this.open();
    };
    this.state.append(again);
  }

  leave() {
    this.sizes.disconnect();
    if (!this.screen.other) {
      // A shell does not notice that nobody looks any more: it is told to end.
      this.send('\x03\x04');
    }
    this.socket?.close();
  }

  fit() {
    const probe = document.createElement('div');
    const text = document.createElement('span');
    text.textContent = 'M'.repeat(20);
    probe.append(text);
    this.lines.append(probe);
    const { width } = text.getBoundingClientRect();
    const { height } = probe.getBoundingClientRect();
    probe.remove();
    const style = getComputedStyle(this.view);
    const room = (size, a, b) => size - parseFloat(style[a]) - parseFloat(style[b]);
    const columns = Math.max(20, Math.floor(room(this.view.clientWidth, 'paddingLeft', 'paddingRight') / (width / 20)));
    const rows = Math.max(5, Math.floor(room(this.view.clientHeight, 'paddingTop', 'paddingBottom') / height));
    if (columns !== this.screen.columns || rows !== this.screen.rows) {
      this.screen.resize(columns, rows);
      this.soon();
      clearTimeout(this.resizes);
      this.resizes = setTimeout(() => this.resize(), 100);
    }
  }

  resize() {
    if (this.socket?.readyState === WebSocket.OPEN) {
      // A shell that has just ended has no size any more.
      call('POST', `exec/${encodeURIComponent(this.id)}/resize`, { h: this.screen.rows, w: this.screen.columns }).catch(() => {});
    }
  }

  soon() {
    this.frame ??= requestAnimationFrame(() => {
      this.frame = null;
      this.draw();
    });
  }

  draw() {
    const { screen } = this;
    const atEnd = this.view.scrollHeight - this.view.scrollTop - this.view.clientHeight < 20;
    // Lines that left the screen do not change any more.
    const known = this.lastPast ? screen.past.lastIndexOf(this.lastPast) + 1 : 0;
    if (known === 0) {
      this.past.replaceChildren();
    }
    this.past.append(...screen.past.slice(known).map((line) => this.row(line, -1)));
    while (this.past.childElementCount > screen.past.length) {
      this.past.firstChild.remove();
    }
    this.lastPast = screen.past.at(-1);
    const news = [];
    screen.lines.forEach((line, y) => {
      const cursor = screen.visible && y === screen.y ? screen.x : -1;
      const key = `${cursor} ${line.text.join('')} ${line.styles.map((look) => look.key).join()}`;
      if (this.drawn[y] !== key) {
        const row = this.row(line, cursor);
        this.lines.children[y] ? this.lines.children[y].replaceWith(row) : this.lines.append(row);
        this.drawn[y] = key;
        news.push(line.text.join('').trim());
      }
    });
    while (this.lines.childElementCount > screen.rows) {
      this.lines.lastChild.remove();
    }
    this.drawn.length = screen.rows;
    if (atEnd) {
      this.view.scrollTop = this.view.scrollHeight;
    }
    if (!screen.other) {
      this.speak(news.filter(Boolean).join('\n'));
    }
  }

  /** Tells what is new to who cannot see it, once it stands still. */
  speak(text) {
    this.spoken = text;
    clearTimeout(this.speaks);
    this.speaks = setTimeout(() => say(this.spoken.slice(-SPOKEN_MAX)), 400);
  }

  row(line, cursor) {
    const row = document.createElement('div');
    row.append(...pieces(line, cursor));
    return row;
  }

  send(text) {
    if (this.socket?.readyState === WebSocket.OPEN) {
      this.socket.send(new TextEncoder().encode(text));
    }
  }

  press(key, modifiers = 1) {
    const code = KEYS[key];
    if (PLAIN_KEYS[key]) {
      this.send(key === 'Tab' && modifiers === 2 ? '\x1b[Z' : PLAIN_KEYS[key]);
    } else if (modifiers > 1) {
      this.send(code.endsWith('~') ? `\x1b[${code.slice(0, -1)};${modifiers}~` : `\x1b[1;${modifiers}${code}`);
    } else {
      this.send(`\x1b${this.screen.applicationKeys && !code.endsWith('~') ? 'O' : '['}${code}`);
    }
    this.view.scrollTop = this.view.scrollHeight;
  }

  key(event) {
    if (event.isComposing || event.metaKey) {
      return;
    }
    if (event.key === 'Escape' && event.shiftKey) {
      document.querySelector('.back').focus();
      event.preventDefault();
      return;
    }
    const modifiers = 1 + (event.shiftKey ? 1 : 0) + (event.altKey ? 2 : 0) + (event.ctrlKey ? 4 : 0);
    if (KEYS[event.key] || PLAIN_KEYS[event.key]) {
      this.press(event.key, modifiers);
    } else if (event.ctrlKey && !event.altKey && !event.shiftKey && /^[a-z@[\\\]^_ ]$/i.test(event.key)) {
      // With something selected, the keys to copy it stay what they are.
      if (event.key === 'v' || (event.key === 'c' && String(getSelection()))) {
        return;
      }
      this.send(String.fromCharCode(event.key.toUpperCase().charCodeAt(0) & 31));
    } else if (event.altKey && !event.ctrlKey && event.key.length === 1) {
      this.send(`\x1b${event.key}`);
    } else {
      return;
    }
    event.preventDefault();
  }

  typed() {
    let text = this.input.value.replaceAll('\n', '\r');
    this.input.value = '';
    if (this.control && text) {
      text = String.fromCharCode(text.toUpperCase().charCodeAt(0) & 31) + text.slice(1);
      this.control = false;
      this.controlKey.setAttribute('aria-pressed', 'false');
    }
    text && this.send(text);
  }

  paste(event) {
    event.preventDefault();
    // What is pasted must not end the brackets that tell a shell not to run it yet.
    const text = event.clipboardData.getData('text').replace(/\r?\n/g, '\r').replaceAll('\x1b', '');
    this.send(this.screen.bracketedPaste ? `\x1b[200~${text}\x1b[201~` : text);
  }
}
