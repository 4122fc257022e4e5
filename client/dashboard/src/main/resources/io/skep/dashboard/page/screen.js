// The screen of a terminal: takes what programs send to an xterm, and keeps what is to be seen. No document in here.

const PAST_MAX = 2000;
const PLAIN = Object.freeze({ key: '' });
const WIDE = /[\u1100-\u115f\u2e80-\u303e\u3041-\ua4cf\uac00-\ud7a3\uf900-\ufaff\ufe30-\ufe6f\uff00-\uff60\uffe0-\uffe6]|\p{Emoji_Presentation}/u;
const MARK = /^[\p{M}\u200d\ufe0f]$/u;

/** What programs from before Unicode draw lines with. */
const LINES = { j: '┘', k: '┐', l: '┌', m: '└', n: '┼', q: '─', t: '├', u: '┤', v: '┴', w: '┬', x: '│', a: '▒', '`': '◆', '~': '·' };

const styles = new Map();

/** Equal styles are one object. */
function style(wanted) {
  const key = JSON.stringify(wanted);
  if (key === '{}') {
    return PLAIN;
  }
  if (!styles.has(key)) {
    styles.size > 5000 && styles.clear();
    styles.set(key, Object.freeze({ ...wanted, key }));
  }
  return styles.get(key);
}

export class Screen {
  /** @param answer takes what a program asked the terminal for */
  constructor(columns, rows, answer) {
    this.answer = answer;
    this.columns = columns;
    this.rows = rows;
    this.reset();
  }

  reset() {
    this.past = [];
    this.lines = this.blank(this.rows);
    this.other = null;
    this.x = 0;
    this.y = 0;
    this.pen = {};
    this.style = PLAIN;
    this.saved = null;
    this.top = 0;
    this.bottom = this.rows - 1;
    this.wraps = true;
    this.pending = false;
    this.inserts = false;
    this.visible = true;
    this.applicationKeys = false;
    this.bracketedPaste = false;
    this.sets = ['B', 'B'];
    this.shift = 0;
    this.title = '';
    this.last = ' ';
    this.state = 'text';
    this.part = '';
  }

  blank(count) {
    return Array.from({ length: count }, () => this.line());
  }

  line() {
    return { text: Array(this.columns).fill(' '), styles: Array(this.columns).fill(this.erased()) };
  }

  /** What is erased takes the background that is set. */
  erased() {
    return this.pen?.back === undefined ? PLAIN : style({ back: this.pen.back });
  }

  resize(columns, rows) {
    const fit = (lines) => lines.forEach((line) => {
      while (line.text.length < columns) {
        line.text.push(' ');
        line.styles.push(PLAIN);
      }
      line.text.length = columns;
      line.styles.length = columns;
    });
    this.columns = columns;
    for (const lines of [this.lines, this.other?.lines].filter(Boolean)) {
      while (lines.length > rows) {
        // Empty lines below the cursor go first; then those at the top, into the past.
        if (lines === this.lines && this.y >= rows) {
          this.keep(lines.shift());
          this.y--;
        } else {
          lines.pop();
        }
      }
      fit(lines);
      while (lines.length < rows) {
        lines.push(this.line());
      }
    }
    this.rows = rows;
    this.top = 0;
    this.bottom = rows - 1;
    this.x = Math.min(this.x, columns - 1);
    this.y = Math.min(this.y, rows - 1);
    this.pending = false;
  }

  keep(line) {
    if (!this.other) {
      this.past.push(line);
      this.past.length > PAST_MAX && this.past.shift();
    }
  }

  write(text) {
    for (const character of text) {
      this[this.state](character);
    }
  }

  // One method for each state of what is read.

  text(character) {
    if (character >= ' ' && character !== '\x7f') {
      this.print(character);
    } else {
      this.control(character);
    }
  }

  control(character) {
    switch (character) {
      case '\x1b':
        this.state = 'escape';
        this.part = '';
        break;
      case '\r':
        this.move(0, this.y);
        break;
      case '\n':
      case '\v':
      case '\f':
        this.feed();
        break;
      case '\b':
        this.move(this.x - 1, this.y);
        break;
      case '\t':
        this.move((this.x | 7) + 1, this.y);
        break;
      case '\x0e':
        this.shift = 1;
        break;
      case '\x0f':
        this.shift = 0;
        break;
      default:
        break;
    }
  }

  escape(character) {
    this.state = 'text';
    switch (character) {
      case '[':
        this.state = 'sequence';
        break;
      case ']':
      case 'P':
      case '_':
      case '^':
        this.state = 'message';
        break;
      case '(':
        this.state = 'firstSet';
        break;
      case ')':
        this.state = 'secondSet';
        break;
      case '#':
      case '%':
      case '*':
      case '+':
        this.state = 'ignored';
        break;
      case '7':
        this.save();
        break;
      case '8':
        this.restore();
        break;
      case 'D':
        this.feed();
        break;
      case 'E':
        this.x = 0;
        this.feed();
        break;
      case 'M':
        if (this.y === this.top) {
          this.scroll(-1);
        } else {
          this.move(this.x, this.y - 1);
        }
        break;
      case 'c':
        this.reset();
        break;
      default:
        break;
    }
  }

  ignored() {
    this.state = 'text';
  }

  firstSet(character) {
    this.sets[0] = character;
    this.state = 'text';
  }

  secondSet(character) {
    this.sets[1] = character;
    this.state = 'text';
  }

  message(character) {
    if (character === '\x07' || (character === '\\' && this.part.endsWith('\x1b'))) {
      this.title = /^[02];/.test(this.part) ? this.part.slice(2).replace('\x1b', '') : this.title;
      this.state = 'text';
    } else if (this.part.length < 4096) {
      this.part += character;
    }
  }

  sequence(character) {
    if (character < ' ') {
      this.control(character);
    } else if (character < '@') {
      this.part += this.part.length < 256 ? character : '';
    } else {
      this.state = 'text';
      const [, mark, numbers, middle] = /^([<=>?]?)([\d;:]*)(.*)$/.exec(this.part);
      const values = numbers.split(/[;:]/).map((number) => (number === '' ? undefined : Math.min(Number(number), 9999)));
      if (mark === '?') {
        (character === 'h' || character === 'l') && values.forEach((value) => this.mode(value, character === 'h'));
      } else if (mark === '' && middle === '') {
        this.command(character, values);
      }
    }
  }

  command(character, values) {
    const n = values[0] || 1;
    switch (character) {
      case 'A': this.move(this.x, Math.max(this.y >= this.top ? this.top : 0, this.y - n)); break;
      case 'B': case 'e': this.move(this.x, Math.min(this.y <= this.bottom ? this.bottom : this.rows, this.y + n)); break;
      case 'C': case 'a': this.move(this.x + n, this.y); break;
      case 'D': this.move(this.x - n, this.y); break;
      case 'E': this.move(0, this.y + n); break;
      case 'F': this.move(0, this.y - n); break;
      case 'G': case '`': this.move(n - 1, this.y); break;
      case 'd': this.move(this.x, n - 1); break;
      case 'H': case 'f': this.move((values[1] || 1) - 1, n - 1); break;
      case 'J': this.eraseScreen(values[0] ?? 0); break;
      case 'K': this.eraseLine(this.y, values[0] ?? 0); break;
      case 'L': this.shiftLines(this.y, -n); break;
      case 'M': this.shiftLines(this.y, n); break;
      case 'S': this.scroll(n); break;
      case 'T': this.scroll(-n); break;
      case 'P': this.remove(n); break;
      case '@': this.insert(n); break;
      case 'X': this.erase(this.y, this.x, this.x + n); break;
      case 'b': this.print(this.last.repeat(Math.min(n, this.columns * this.rows))); break;
      case 'm': this.paint(values); break;
      case 'r':
        this.top = Math.min(n - 1, this.rows - 1);
        this.bottom = Math.min((values[1] || this.rows) - 1, this.rows - 1);
        if (this.top >= this.bottom) {
          this.top = 0;
          this.bottom = this.rows - 1;
        }
        this.move(0, 0);
        break;
      case 'h': case 'l': this.inserts = values[0] === 4 ? character === 'h' : this.inserts; break;
      case 's': this.save(); break;
      case 'u': this.restore(); break;
      case 'n':
        this.answer(values[0] === 6 ? `\x1b[${this.y + 1};${this.x + 1}R` : '\x1b[0n');
        break;
      case 'c': this.answer('\x1b[?1;2c'); break;
      default: break;
    }
  }

  mode(value, on) {
    switch (value) {
      case 1: this.applicationKeys = on; break;
      case 7: this.wraps = on; break;
      case 25: this.visible = on; break;
      case 2004: this.bracketedPaste = on; break;
      case 47: case 1047: case 1049:
        if (on && !this.other) {
          this.other = { lines: this.lines, x: this.x, y: this.y };
          this.lines = this.blank(this.rows);
        } else if (!on && this.other) {
          const { lines, x, y } = this.other;
          this.other = null;
          this.lines = lines;
          this.move(x, y);
        }
        this.top = 0;
        this.bottom = this.rows - 1;
        break;
      default: break;
    }
  }

  paint(values) {
    for (let i = 0; i < values.length; i++) {
      const value = values[i] ?? 0;
      const place = value >= 40 && value < 50 ? 'back' : 'fore';
      if (value === 0) {
        this.pen = {};
      } else if (value === 38 || value === 48) {
        if (values[i + 1] === 5) {
          this.pen[place] = values[i + 2] ?? 0;
          i += 2;
        } else if (values[i + 1] === 2) {
          this.pen[place] = `rgb(${values.slice(i + 2, i + 5).map((part) => part ?? 0).join(' ')})`;
          i += 4;
        }
      } else if ((value >= 30 && value < 38) || (value >= 40 && value < 48)) {
        this.pen[place] = value % 10;
      } else if ((value >= 90 && value < 98) || (value >= 100 && value < 108)) {
        this.pen[value < 100 ? 'fore' : 'back'] = 8 + (value % 10);
      } else if (value === 39 || value === 49) {
        delete this.pen[place];
      } else {
        const names = { 1: 'bold', 2: 'dim', 3: 'italic', 4: 'underline', 7: 'inverse', 9: 'struck' };
        const ends = { 22: ['bold', 'dim'], 23: ['italic'], 24: ['underline'], 27: ['inverse'], 29: ['struck'] };
        if (names[value]) {
          this.pen[names[value]] = true;
        }
        ends[value]?.forEach((name) => delete this.pen[name]);
      }
    }
    this.style = style(this.pen);
  }

  print(text) {
    for (const character of text) {
      const line = this.lines[this.y];
      if (MARK.test(character)) {
        line.text[Math.max(0, this.pending ? this.x : this.x - 1)] += character;
        continue;
      }
      const shown = this.sets[this.shift] === '0' ? LINES[character] ?? character : character;
      const width = shown > '\u10ff' && WIDE.test(shown) ? 2 : 1;
      if (this.pending || this.x + width > this.columns) {
        if (this.wraps) {
          this.x = 0;
          this.feed();
        } else {
          this.x = this.columns - width;
        }
      }
      this.pending = false;
      this.inserts && this.insert(width);
      const { text: cells, styles: looks } = this.lines[this.y];
      cells[this.x] = shown;
      looks[this.x] = this.style;
      if (width === 2) {
        cells[this.x + 1] = '';
        looks[this.x + 1] = this.style;
      }
      this.last = character;
      if (this.x + width >= this.columns) {
        this.x = this.columns - 1;
        this.pending = true;
      } else {
        this.x += width;
      }
    }
  }

  move(x, y) {
    this.x = Math.max(0, Math.min(this.columns - 1, x));
    this.y = Math.max(0, Math.min(this.rows - 1, y));
    this.pending = false;
  }

  feed() {
    this.pending = false;
    if (this.y === this.bottom) {
      this.scroll(1);
    } else if (this.y < this.rows - 1) {
      this.y++;
    }
  }

  /** Scrolls the region up, or down for less than 0. */
  scroll(by) {
    for (let i = 0; by > 0 && this.top === 0 && i < Math.min(by, this.bottom + 1); i++) {
      this.keep(this.lines[i]);
    }
    this.shiftLines(this.top, by);
  }

  shiftLines(from, by) {
    if (from < this.top || from > this.bottom) {
      return;
    }
    const count = Math.min(Math.abs(by), this.bottom - from + 1);
    if (by > 0) {
      this.lines.splice(from, count);
      this.lines.splice(this.bottom - count + 1, 0, ...this.blank(count));
    } else {
      this.lines.splice(this.bottom - count + 1, count);
      this.lines.splice(from, 0, ...this.blank(count));
    }
  }

  erase(y, from, to) {
    const line = this.lines[y];
    line.text.fill(' ', from, to);
    line.styles.fill(this.erased(), from, to);
  }

  eraseLine(y, how) {
    this.erase(y, how === 0 ? this.x : 0, how === 1 ? this.x + 1 : this.columns);
  }

  eraseScreen(how) {
    if (how === 3) {
      this.past = [];
      return;
    }
    for (let y = how === 0 ? this.y + 1 : 0; y < (how === 1 ? this.y : this.rows); y++) {
      this.erase(y, 0, this.columns);
    }
    how < 2 && this.eraseLine(this.y, how);
  }

  insert(count) {
    const { text, styles: looks } = this.lines[this.y];
    const n = Math.min(count, this.columns - this.x);
    text.splice(this.x, 0, ...Array(n).fill(' '));
    looks.splice(this.x, 0, ...Array(n).fill(this.erased()));
    text.length = this.columns;
    looks.length = this.columns;
  }

  remove(count) {
    const { text, styles: looks } = this.lines[this.y];
    const n = Math.min(count, this.columns - this.x);
    text.splice(this.x, n);
    looks.splice(this.x, n);
    text.push(...Array(n).fill(' '));
    looks.push(...Array(n).fill(this.erased()));
  }

  save() {
    this.saved = { x: this.x, y: this.y, pen: { ...this.pen }, sets: [...this.sets], shift: this.shift };
  }

  restore() {
    const { x, y, pen, sets, shift } = this.saved ?? { x: 0, y: 0, pen: {}, sets: ['B', 'B'], shift: 0 };
    Object.assign(this, { pen: { ...pen }, sets: [...sets], shift });
    this.style = style(this.pen);
    this.move(x, y);
  }
}
