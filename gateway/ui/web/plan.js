// A statement's plan. POST /explain makes it without running the statement.
import { ApiError, number, request, select } from './api.js';
import { button, h, update } from './dom.js';
import { clip, count, plural } from './format.js';
import { showError } from './results.js';
import { badge, note, notice, panel, table } from './widgets.js';

/**
 * A step of EXPLAIN (FORMAT JSON). Its other members are texts, such as conditions.
 * @typedef {{'Node Type': string, Description: string, 'Total Cost': number, 'Plan Rows': number,
 *   'Subplan Name'?: string, 'Relation Name'?: string, Filter?: string, Plans?: Step[]}} Step
 */
/** @typedef {{step: Step, depth: number}} Line */

const SHOWN_ELSEWHERE = ['Node Type', 'Description', 'Parent Relationship', 'Subplan Name', 'Join Type',
  'Relation Name', 'Schema', 'Alias', 'Index Name', 'Scan Direction', 'Operation', 'Plans'];
const TABLE_ROWS = 'SELECT name, t.rows FROM skaidb.placements t WHERE database = current_database() AND name = $1';
const LARGE_TABLE_ROWS = 1000;
const MOST_SCANS = 10;

/**
 * @param {Step} step
 * @returns {Line[]}
 */
function linesOf(step, depth = 0) {
  return [{ step, depth }, ...(step.Plans ?? []).flatMap((child) => linesOf(child, depth + 1))];
}

/** @param {Step} step */
function isFullScan(step) {
  return step['Node Type'] === 'Seq Scan';
}

/**
 * A warning if the step reads a large table to keep only some of its rows.
 * @param {Step} step
 * @param {string} db
 * @param {AbortSignal} signal
 */
async function scanWarning({ 'Relation Name': name = '', Filter: filter, 'Plan Rows': kept }, db, signal) {
  const found = await select(TABLE_ROWS, signal, { db, params: [name] }).catch((error) => {
    if (error instanceof ApiError) return [];
    throw error;
  });
  // The plan does not say which schema the table is in.
  const rows = found.length === 1 ? number(found[0]?.rows) : null;
  if (rows === null || rows < LARGE_TABLE_ROWS || kept > rows / 2) return null;
  return notice('warn', `The plan scans all ${plural(rows, 'row')} of ${name} without an index`,
    h('p', {}, 'It keeps the rows for which ', h('code', {}, clip(filter ?? '', 300)),
      '. An index on those columns may avoid the scan.'),
    /[$?]/.test(filter ?? '') && note('If that index exists, put values in place of $1, $2, … and explain again.'));
}

/** @param {unknown} value */
function detailText(value) {
  return [value].flat().map((item) => typeof item === 'object' ? JSON.stringify(item) : item).join(', ');
}

/** @param {Line} line */
function stepCell({ step, depth }) {
  const details = Object.entries(step).filter(([name, value]) =>
    !SHOWN_ELSEWHERE.includes(name) && typeof value !== 'number');
  return h('div', { class: 'step' }, h('span', { class: 'indent' }, depth > 0 && `${'   '.repeat(depth - 1)}└─ `),
    h('div', {}, note(step['Subplan Name']),
      h('b', {}, step.Description), isFullScan(step) && ' ', isFullScan(step) && badge('warn', 'full scan'),
      details.map(([name, value]) => note(`${name}: ${clip(detailText(value), 2000)}`))));
}

/**
 * @param {string} sql
 * @param {string} db
 * @param {AbortSignal} signal
 */
async function explain(sql, db, signal) {
  /** @type {{plan: [{Plan: Step}]}} */
  const { plan } = await (await request('explain', signal, { sql, db })).json();
  const lines = linesOf(plan[0].Plan);
  const scans = lines.map(({ step }) => step).filter((step) => isFullScan(step) && step.Filter);
  const warnings = await Promise.all(scans.slice(0, MOST_SCANS).map((step) => scanWarning(step, db, signal)));
  return [...warnings, table('Steps', [
    { title: 'Step', look: 'wrap', cell: stepCell },
    { title: 'Estimated rows', look: 'number', cell: ({ step }) => count(step['Plan Rows']) },
    { title: 'Estimated cost', look: 'number', cell: ({ step }) => count(Math.round(step['Total Cost'])) },
  ], lines)];
}

/**
 * Shows the plan in `root`, with an editor for the statement.
 * @param {HTMLElement} root
 * @param {string} sql
 * @param {string} db
 * @param {AbortSignal} signal
 */
export function showPlan(root, sql, db, signal) {
  const editor = h('textarea', { 'aria-label': 'Statement to explain', spellcheck: 'false' }, sql);
  const output = h('div');
  const run = async () => {
    const text = editor.value;
    again.disabled = true;
    output.replaceChildren(h('p', { class: 'loading' }, 'Planning…'));
    update(output, await explain(text, db, signal).catch((error) => showError(error, text, 'Try again.')));
    again.disabled = false;
  };
  const again = button('Explain again', run);
  root.replaceChildren(panel('Plan', `In database ${db}; the statement is not executed`,
    h('div', { class: 'editor short' }, editor,
      h('div', { class: 'toolbar' }, again, button('Close', () => root.replaceChildren()),
        note('$1, $2, … stand for unknown values. Replace them to see the plan for particular ones.'))),
    output));
  root.scrollIntoView({ block: 'nearest' });
  run();
}

/**
 * Whether EXPLAIN takes such a statement.
 * @param {string} sql
 */
export function hasPlan(sql) {
  return /^(\s|\(|--.*\n|\/\*([^*]|\*(?!\/))*\*\/)*(select|insert|update|delete|merge|with|values|table)\b/i.test(sql);
}
