// The SQL console tab: the editor, its history, and running a statement.
import { request, select } from './api.js';
import { button, h, update } from './dom.js';
import { clip, count, duration } from './format.js';
import { poll } from './poll.js';
import { showAnswer, showError } from './results.js';
import { readAnswer } from './stream.js';
import { empty, notice, panel } from './widgets.js';

const HISTORY = 'skaidb.history';
const HISTORY_LENGTH = 50;
const LONGEST_REMEMBERED = 20000;
const ROW_LIMITS = [100, 1000, 10000];
const DATABASES = `SELECT datname FROM pg_database
  WHERE datallowconn AND NOT datistemplate AND has_database_privilege(oid, 'CONNECT') ORDER BY 1`;

/** @returns {string[]} the newest first */
function history() {
  return JSON.parse(sessionStorage.getItem(HISTORY) ?? '[]');
}

/** @param {string} sql */
function remember(sql) {
  if (sql.length > LONGEST_REMEMBERED || /\bpassword\b/i.test(sql)) return;
  const list = [sql, ...history().filter((old) => old !== sql)];
  sessionStorage.setItem(HISTORY, JSON.stringify(list.slice(0, HISTORY_LENGTH)));
}

/** @param {HTMLTextAreaElement} editor receives the entry that is chosen */
function historyPanel(editor) {
  const entries = history().map((sql) => h('li', {}, button(clip(sql, 300), () => {
    editor.value = sql;
    editor.focus();
  })));
  return panel('History', 'Kept until you sign out',
    entries.length > 0 ? h('ol', { class: 'history' }, entries) : empty('Statements that you run appear here.'));
}

/**
 * Runs SQL, and returns what to show.
 * @param {string} sql
 * @param {string} db
 * @param {number} limit
 * @param {AbortSignal} signal
 */
async function execute(sql, db, limit, signal) {
  try {
    // As text, numbers keep the digits that JavaScript would round away.
    const response = await request('query', signal, { sql, db, format: 'text' });
    return showAnswer(await readAnswer(response, limit), sql, limit);
  } catch (error) {
    if (!signal.aborted) return showError(error, sql);
    return [notice('warn', 'Cancelled', 'A write that was already committing may still have been applied.')];
  }
}

/** @type {import('./main.js').Tab} */
export function consoleTab({ user, signal: signedIn }) {
  const editor = h('textarea', {
    'aria-label': 'SQL', placeholder: 'SELECT * FROM skaidb.cluster;', spellcheck: 'false', autocapitalize: 'none',
  });
  const database = h('select', { name: 'database' }, h('option', { value: user.database }, user.database));
  const limit = h('select', { name: 'limit' },
    ROW_LIMITS.map((n) => h('option', { value: n, selected: n === 1000 }, count(n))));
  const timing = h('span', { class: 'note end', role: 'status' });
  const output = h('div', { class: 'stack', id: 'output' });
  const past = h('div');
  /** @type {AbortController | null} */
  let running = null;

  const run = async () => {
    const sql = editor.value.slice(editor.selectionStart, editor.selectionEnd) || editor.value;
    if (running || !sql.trim()) return;
    running = new AbortController();
    [start.disabled, cancel.disabled, timing.textContent] = [true, false, 'Running…'];
    output.replaceChildren();
    remember(sql);
    update(past, historyPanel(editor));
    const started = performance.now();
    const shown = await execute(sql, database.value, Number(limit.value), AbortSignal.any([signedIn, running.signal]));
    timing.textContent = `Took ${duration((performance.now() - started) / 1000)}`;
    update(output, shown);
    [running, start.disabled, cancel.disabled] = [null, false, true];
  };
  const start = button('Run', run, { class: 'primary', 'aria-keyshortcuts': 'Control+Enter' });
  const cancel = button('Cancel', () => running?.abort(), { disabled: true });
  editor.onkeydown = (event) => {
    if (event.key !== 'Enter' || !(event.ctrlKey || event.metaKey)) return;
    event.preventDefault();
    run();
  };
  const card = h('div', { class: 'card editor' }, editor,
    h('div', { class: 'toolbar' }, start, cancel,
      h('label', { class: 'inline' }, 'Database', database), h('label', { class: 'inline' }, 'Row limit', limit),
      h('span', { class: 'note shortcut' }, 'Ctrl+Enter runs the selection, or everything'), timing));

  return (root, signal) => {
    const databases = poll(signal, 10000, (s) => select(DATABASES, s), () => {
      // The chosen database stays, so that no statement goes to another one unnoticed.
      const chosen = database.value;
      const names = new Set([...(databases.value ?? []).map((row) => row.datname ?? ''), chosen]);
      update(database, [...names].map((name) => h('option', { value: name }, name)));
      database.value = chosen;
    });
    update(past, historyPanel(editor));
    root.append(card, output, past);
    editor.focus();
  };
}
