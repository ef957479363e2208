// Reads the streamed answer of POST /query, but only up to a number of rows.

/** @typedef {import('./api.js').QueryAnswer} QueryAnswer */

const MOST_CHARACTERS = 16 * 1024 * 1024;
// Reading goes on for this many characters after the last row wanted, because
// closing the connection would cancel a statement that is about to end.
const GRACE_CHARACTERS = 256 * 1024;
// What is open around a row of the first result, and around one in "more".
const AROUND_ROW = ['{[', '{[{['];

/** Finds the ends of rows in JSON text that arrives in pieces. */
class RowScanner {
  open = '';
  inString = false;
  escaped = false;
  position = 0;
  rows = 0;
  /** The end of the last row wanted, and the text that completes the JSON there. */
  cut = { position: 0, closers: '' };

  /** @param {number} limit the number of rows wanted */
  constructor(limit) {
    this.limit = limit;
  }

  /** @param {string} piece */
  scan(piece) {
    for (let i = 0; i < piece.length; i++) {
      const c = piece[i];
      this.position++;
      if (this.escaped) this.escaped = false;
      else if (this.inString) {
        this.escaped = c === '\\';
        this.inString = c !== '"';
      } else if (c === '"') this.inString = true;
      else if (c === '[' || c === '{') this.open += c;
      else if (c === ']' || c === '}') this.close(c);
    }
  }

  /** @param {string} bracket */
  close(bracket) {
    this.open = this.open.slice(0, -1);
    if (bracket === ']' && AROUND_ROW.includes(this.open) && ++this.rows <= this.limit) {
      this.cut = { position: this.position, closers: ']}'.repeat(this.open.length / 2) };
    }
  }

  get full() {
    return this.position > MOST_CHARACTERS ||
      (this.rows > this.limit && this.position > this.cut.position + GRACE_CHARACTERS);
  }
}

/**
 * Returns the answer. If it is `stopped`, the rest was not read and the
 * connection is closed. A complete answer may have more rows than the limit.
 * @param {Response} response
 * @param {number} limit
 * @returns {Promise<{answer: QueryAnswer, stopped: boolean}>}
 */
export async function readAnswer(response, limit) {
  if (!response.body) throw new Error('The response has no body.');
  const reader = response.body.pipeThrough(new TextDecoderStream()).getReader();
  const scanner = new RowScanner(limit);
  let text = '';
  for (;;) {
    const { value, done } = await reader.read();
    if (done) return { answer: JSON.parse(text), stopped: false };
    text += value;
    scanner.scan(value);
    if (scanner.full && scanner.open) {
      await reader.cancel();
      const { position, closers } = scanner.cut;
      return { answer: position ? JSON.parse(text.slice(0, position) + closers) : {}, stopped: true };
    }
  }
}
