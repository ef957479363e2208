// The building blocks that the tabs share.
import { ApiError } from './api.js';
import { h } from './dom.js';
import { NONE, clip, percent } from './format.js';
import { icon } from './icons.js';

/** @typedef {import('./dom.js').Child} Child */
/** @typedef {'good' | 'info' | 'warn' | 'bad'} Tone */
/**
 * @template T
 * @typedef {object} Column
 * @property {Child} title
 * @property {(row: T) => Child | Child[]} cell
 * @property {'number' | 'wrap' | 'statement'} [look]
 * @property {'ascending' | 'descending' | false} [sorted]
 */

export function brand() {
  return h('div', { class: 'brand' }, h('img', { src: 'logo.svg', alt: '', width: 28, height: 28 }), 'skaidb');
}

/**
 * @param {Tone | 'plain'} tone
 * @param {string} text
 */
export function badge(tone, text) {
  return h('span', { class: `badge ${tone}` }, text);
}

/**
 * A line of secondary text.
 * @param {Child} text
 */
export function note(text) {
  return text && h('div', { class: 'note' }, text);
}

/** @param {string} text */
export function empty(text) {
  return h('p', { class: 'empty' }, text);
}

/**
 * @param {Tone} tone
 * @param {string} title
 * @param {...Child} lines
 */
export function notice(tone, title, ...lines) {
  return h('div', { class: `notice ${tone}`, role: tone === 'bad' && 'alert' }, icon(tone),
    h('div', {}, h('strong', {}, title),
      lines.map((line) => (line && typeof line === 'string' ? h('p', {}, line) : line))));
}

/**
 * Explains a failed request.
 * @param {unknown} error
 * @param {string} unanswered what follows if the gateway did not answer
 * @param {...Child} more
 */
export function failure(error, unanswered, ...more) {
  if (!(error instanceof ApiError)) {
    return notice('bad', 'The gateway does not answer', unanswered, ...more);
  }
  const { sqlstate, detail, hint, context, outcome } = error.problem;
  return notice(error.status === 403 ? 'warn' : 'bad', error.message,
    outcome && 'The outcome is unknown: the statement may or may not have been applied.',
    detail && `Detail: ${detail}`, hint && `Hint: ${hint}`, context && `Context: ${context}`,
    sqlstate && note(`SQLSTATE ${sqlstate}`), ...more);
}

/**
 * Shows a polled value, or that it is loading, or why it is missing or stale.
 * @template T
 * @param {import('./poll.js').Latest<T>} latest
 * @param {(value: T) => Child | Child[]} show
 * @returns {Child[]}
 */
export function loaded({ value, error }, show) {
  const problem = error && failure(error, 'Retrying.',
    value !== undefined && 'The figures below are from the last answer.');
  if (value === undefined) return [problem ?? h('p', { class: 'loading' }, 'Loading…')];
  return [problem, show(value)].flat();
}

/**
 * @param {string} title
 * @param {Child} aside shown next to the title
 * @param {...(Child | Child[])} content
 */
export function panel(title, aside, ...content) {
  return h('section', { class: 'card panel', 'aria-label': title, 'data-key': title },
    h('header', {}, h('h2', {}, title), note(aside)), ...content);
}

/**
 * A row of headline figures.
 * @param {[label: string, value: string, remark: string][]} items
 */
export function figures(items) {
  return h('dl', { class: 'figures' }, items.map(([label, value, remark]) =>
    h('div', { class: 'card' }, h('dt', {}, label),
      h('dd', { class: 'value' }, value), h('dd', { class: 'note' }, remark))));
}

/**
 * @template T
 * @param {string} label for screen readers
 * @param {Column<T>[]} columns
 * @param {T[]} rows
 * @param {{key?: (row: T) => string | null | undefined, look?: string}} options
 */
export function table(label, columns, rows, { key, look = '' } = {}) {
  return h('div', { class: `scroll ${look}`, tabindex: 0, role: 'group', 'aria-label': label },
    h('table', {},
      h('thead', {}, h('tr', {}, columns.map((column) =>
        h('th', { scope: 'col', class: column.look, 'aria-sort': column.sorted }, column.title)))),
      h('tbody', {}, rows.map((row) => h('tr', { 'data-key': key?.(row) },
        columns.map((column) => h('td', { class: column.look }, column.cell(row))))))));
}

/**
 * The start of a statement, with more of it as a tooltip.
 * @param {string | null | undefined} sql
 */
export function statement(sql) {
  return sql ? h('span', { title: clip(sql, 2000) }, clip(sql, 160)) : NONE;
}

/** @param {string | null} time in ISO 8601 */
export function moment(time) {
  return time ? h('time', { datetime: time, title: time }, new Date(time).toLocaleString('en-GB')) : NONE;
}

/**
 * A bar with its percentage.
 * @param {number} value from 0 to 1
 */
export function share(value) {
  return h('div', { class: 'share' },
    h('progress', { class: 'info', value: value.toFixed(3), 'aria-hidden': 'true' }), percent(value));
}
