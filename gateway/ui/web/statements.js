// The Statements tab: what takes the time by pg_stat_statements, its plans, and what fails.
import { number, select } from './api.js';
import { button, h, update } from './dom.js';
import { count, duration, short } from './format.js';
import { hasPlan, showPlan } from './plan.js';
import { poll } from './poll.js';
import { badge, empty, loaded, moment, note, panel, share, statement, table } from './widgets.js';

/** @typedef {{key: string, database: string, calls: number, ms: number, rows: number}} Counters */
/** @typedef {Counters & {query: string}} Statement */
/** @typedef {{time: number, counters: Map<string, Counters>}} Sample */
/** @typedef {{seconds: number | null, ms: number, statements: Statement[]}} Ranking no seconds: since the reset */

const COUNTERS = `SELECT dbid || ' ' || queryid AS key, datname, sum(calls) AS calls,
    sum(total_exec_time) AS ms, sum(s.rows) AS rows
  FROM pg_stat_statements(false) s JOIN pg_database d ON d.oid = s.dbid WHERE queryid IS NOT NULL GROUP BY 1, 2`;
const TEXTS = `SELECT dbid || ' ' || queryid AS key, query FROM pg_stat_statements
  WHERE dbid || ' ' || queryid = ANY (string_to_array($1, ','))`;
// Each role's latest failures come first, so that one role's flood does not fill the list.
const FAILURES = `SELECT rolname, datname, statement, sqlstate, message, calls, to_json(last_time) #>> '{}' AS last
  FROM (SELECT * FROM skaidb.failed_statements
    ORDER BY row_number() OVER (PARTITION BY rolname ORDER BY last_time DESC), last_time DESC LIMIT 50) f
  ORDER BY last_time DESC`;
// What monitors send, including this page.
const MONITORING = new RegExp('\\bFROM (skaidb\\.|pg_(stat_|locks|class|database))'
  + '|^(SHOW CLUSTER|BEGIN READ ONLY|SET statement_timeout|EXPLAIN \\(GENERIC_PLAN)', 'i');
const WINDOW_MS = 65000;
const CANDIDATES = 60;
const MOST_SHOWN = 20;

/** @type {WeakMap<AbortSignal, {samples: Sample[], texts: Map<string, string>}>} by sign-in */
const histories = new WeakMap();

/** @param {AbortSignal} signal */
async function sample(signal) {
  const rows = await select(COUNTERS, signal);
  const list = rows.map((row) => ({
    key: row.key ?? '', database: row.datname ?? '',
    calls: Number(row.calls), ms: Number(row.ms), rows: Number(row.rows),
  }));
  return { time: performance.now(), counters: new Map(list.map((one) => [one.key, one])) };
}

/**
 * What has run since an earlier sample. Counters fall when a gateway stops.
 * @param {Sample} now
 * @param {Sample | undefined} before
 */
function since(now, before) {
  return [...now.counters.values()].map((one) => {
    const { calls = 0, ms = 0, rows = 0 } = before?.counters.get(one.key) ?? {};
    return { ...one, calls: one.calls - calls, ms: one.ms - ms, rows: one.rows - rows };
  }).filter(({ calls, ms }) => calls > 0 && ms >= 0).sort((a, b) => b.ms - a.ms);
}

/**
 * Takes a sample, and ranks the statements by their time. That is the time since the
 * reset if `totals` is set, or if no sample of the last minute exists.
 * @param {AbortSignal} signedIn
 * @param {AbortSignal} signal
 * @returns {Promise<Ranking>}
 */
export async function rankStatements(signedIn, signal, { totals = false, monitoring = false } = {}) {
  const now = await sample(signal);
  const { samples: all = [], texts = new Map() } = histories.get(signedIn) ?? {};
  const samples = all.filter(({ time }) => time > now.time - WINDOW_MS);
  const before = totals ? undefined : samples[0];
  const changes = since(now, before);
  const top = changes.slice(0, CANDIDATES);
  // The gateways send all their texts for this query, so it runs only for new ones.
  const missing = top.filter(({ key }) => !texts.has(key)).map(({ key }) => key);
  for (const row of missing.length > 0 ? await select(TEXTS, signal, { params: [missing.join()] }) : []) {
    texts.set(row.key, row.query);
  }
  for (const key of texts.keys()) {
    if (!now.counters.has(key)) texts.delete(key);
  }
  histories.set(signedIn, { samples: [...samples, now], texts });
  /** @param {Counters} one */
  const isShown = ({ key }) => monitoring || !MONITORING.test(texts.get(key) ?? '');
  return {
    seconds: before ? (now.time - before.time) / 1000 : null,
    ms: changes.filter(isShown).reduce((total, { ms }) => total + ms, 0),
    statements: top.filter(isShown).map((one) => ({ ...one, query: texts.get(one.key) ?? '' })),
  };
}

/** @param {Ranking} ranking */
export function periodOf({ seconds }) {
  return seconds === null ? 'since the counters were reset' : `in the last ${duration(Math.ceil(seconds))}`;
}

/**
 * @param {Ranking} ranking
 * @param {(one: Statement) => void} explain
 */
function statementList(ranking, explain) {
  const { statements, ms } = ranking;
  if (statements.length === 0) return empty(`No statement has ended ${periodOf(ranking)}.`);
  return table('Top statements', [
    { title: 'Statement', look: 'statement', cell: (s) => [statement(s.query), note(`in ${s.database}`)] },
    { title: 'Share of the time', cell: (s) => share(ms > 0 ? s.ms / ms : 0) },
    { title: 'Total time', look: 'number', cell: (s) => duration(s.ms / 1000) },
    { title: 'Calls', look: 'number', cell: (s) => count(s.calls) },
    { title: 'Mean', look: 'number', cell: (s) => duration(s.ms / s.calls / 1000) },
    { title: 'Rows per call', look: 'number', cell: (s) => short(s.rows / s.calls) },
    {
      title: 'Actions', look: 'number',
      cell: (s) => hasPlan(s.query) && button('Plan', () => explain(s), { class: 'small' }),
    },
  ], statements.slice(0, MOST_SHOWN), { key: (s) => s.key });
}

/** @param {import('./api.js').Row[]} failures */
function failureList(failures) {
  if (failures.length === 0) return empty('No statement has failed.');
  return table('Failing statements', [
    {
      title: 'Statement', look: 'statement',
      cell: (f) => [statement(f.statement), note(f.datname && `in ${f.datname}`)],
    },
    { title: 'Error', look: 'wrap', cell: (f) => [badge('bad', f.sqlstate ?? ''), note(f.message)] },
    { title: 'Role', cell: (f) => f.rolname },
    { title: 'Failures', look: 'number', cell: (f) => count(number(f.calls)) },
    { title: 'Latest', cell: (f) => moment(f.last ?? null) },
  ], failures, { look: 'tall' });
}

/** @type {import('./main.js').Tab} */
export function statementsTab({ signal: signedIn }) {
  const period = h('select', { name: 'period' },
    h('option', { value: 'recent' }, 'Last minute'), h('option', { value: 'all' }, 'Since the reset'));
  const monitors = h('select', { name: 'monitors' },
    h('option', { value: 'hide' }, 'Hide'), h('option', { value: 'show' }, 'Show'));

  return (root, signal) => {
    const plan = h('div', { class: 'stack' });
    const list = h('div');
    const failing = h('div');
    const drawFailures = () => update(failing, panel('Failing statements', 'Latest first, since the gateways started',
      loaded(failures, failureList)));
    const failures = poll(signal, 5000, (s) => select(FAILURES, s), drawFailures);
    let choice = new AbortController();
    const start = () => {
      choice.abort();
      choice = new AbortController();
      const options = { totals: period.value === 'all', monitoring: monitors.value === 'show' };
      const draw = () => update(list, panel('Top statements', ranking.value && `By time ${periodOf(ranking.value)}`,
        loaded(ranking, (value) => statementList(value, (s) => showPlan(plan, s.query, s.database, signal)))));
      const ranking = poll(AbortSignal.any([signal, choice.signal]), 5000,
        (s) => rankStatements(signedIn, s, options), draw);
      draw();
    };
    period.onchange = monitors.onchange = start;
    root.append(plan, h('div', { class: 'toolbar' },
      h('label', { class: 'inline' }, 'Period', period),
      h('label', { class: 'inline' }, 'Queries of monitors', monitors)), list, failing);
    drawFailures();
    start();
  };
}
