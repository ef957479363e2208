// Shows what a run of the SQL console returned.
import { ApiError } from './api.js';
import { h } from './dom.js';
import { clip, count, plural } from './format.js';
import { map } from './map.js';
import { empty, failure, note, notice, panel, table } from './widgets.js';

/** @typedef {import('./api.js').Result} Result */

const NUMERIC_TYPE = /^(smallint|integer|bigint|numeric|real|double precision|int[248]|float[48]|oid)(\(.*\))?$/;
const LONGEST_VALUE = 10000;
const UNKNOWN_OUTCOME = 'The outcome is unknown: the statement may or may not have been applied.';

/**
 * The line of `sql` that an error points at, with that character marked.
 * @param {string} sql
 * @param {number} position in characters, from 1
 */
function pointAt(sql, position) {
  const characters = [...sql];
  const before = characters.slice(0, position - 1).join('').split('\n');
  const start = before.at(-1) ?? '';
  const [marked = ' ', ...rest] = characters.slice(position - 1).join('').split('\n')[0] ?? '';
  return h('div', {},
    note(`Line ${before.length}, column ${[...start].length + 1}`),
    h('pre', {}, start.slice(-200), h('mark', {}, marked), clip(rest.join(''), 200)));
}

/** @param {import('./api.js').Notice[]} list */
function notices(list = []) {
  return list.map(({ severity, message, detail, hint }) =>
    notice(severity === 'WARNING' ? 'warn' : 'info', `${severity}: ${message}`, detail, hint));
}

/**
 * @param {Result} result
 * @param {string} title
 * @param {number} limit
 */
function grid({ columns, types = [], rows = [], command }, title, limit) {
  if (!columns) return command && notice('good', command);
  /** @type {import('./widgets.js').Column<(string | null)[]>[]} */
  const layout = columns.map((name, i) => ({
    title: h('span', {}, name, h('span', { class: 'note' }, types[i])),
    look: NUMERIC_TYPE.test(types[i] ?? '') ? 'number' : undefined,
    cell: (row) => {
      const value = row[i];
      return typeof value === 'string' ? clip(value, LONGEST_VALUE) : h('span', { class: 'null' }, 'NULL');
    },
  }));
  const shown = rows.slice(0, limit);
  let size = plural(rows.length, 'row');
  if (command === undefined) size = `First ${plural(shown.length, 'row')}`;
  else if (shown.length < rows.length) size = `First ${count(shown.length)} of ${size}`;
  return panel(title, size, table(title, layout, shown, { look: 'tall result' }),
    rows.length === 0 && empty('No rows.'));
}

/**
 * @param {unknown} error
 * @param {string} sql
 * @param {string} unanswered what follows if the gateway did not answer
 */
export function showError(error, sql, unanswered = UNKNOWN_OUTCOME) {
  const { position, notices: list } = error instanceof ApiError ? error.problem : {};
  return [
    ...notices(list),
    failure(error, unanswered,
      position !== undefined && pointAt(sql, position)),
  ];
}

/**
 * @param {{answer: import('./api.js').QueryAnswer, stopped: boolean}} read
 * @param {string} sql
 * @param {number} limit the most rows to show of each result
 */
export function showAnswer({ answer, stopped }, sql, limit) {
  const results = [answer, ...answer.more ?? []];
  return [
    ...(answer.error === undefined ? notices(answer.notices) : showError(new ApiError(200, answer), sql)),
    stopped && notice('warn', 'The result is too large, so the console stopped reading it',
      'This cancels the run. If it writes, check whether its changes were applied.'),
    ...results.flatMap((result, i) => [
      map(result.columns ?? [], result.types ?? [], (result.rows ?? []).slice(0, limit)),
      grid(result, results.length > 1 ? `Result ${i + 1}` : 'Result', limit),
    ]),
  ];
}
