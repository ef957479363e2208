// The Activity tab: lock waits, jobs, copies, sessions and transactions.
import { ApiError, administer, number, select } from './api.js';
import { confirmAction } from './dialog.js';
import { button, h, update } from './dom.js';
import { NONE, bytes, count, duration, plural } from './format.js';
import { blockersOf, lockWaits, rootBlockers } from './locks.js';
import { poll } from './poll.js';
import { badge, empty, figures, loaded, moment, note, notice, panel, statement, table } from './widgets.js';

/** @typedef {import('./api.js').Row} Row */
/** @typedef {import('./poll.js').Latest<Row[]>} Part */

const MOST_SESSIONS = 500;
const MOST_ROOTS = 3;
// The gateway computes all ages, because the browser's clock may differ.
const SESSIONS = `SELECT pid, usename, datname, application_name, host(client_addr) AS client, state,
    wait_event_type, query, extract(epoch FROM now() - xact_start) AS transaction_age,
    extract(epoch FROM now() - state_change) AS state_age
  FROM pg_stat_activity WHERE pid <> pg_backend_pid() ORDER BY xact_start, pid`;
const RELATION_NAMES = `SELECT oid, regexp_replace(oid::regclass::text, '^public[.]', '') AS name
  FROM pg_class WHERE oid = ANY ($1::oid[])`;
const JOBS = 'SELECT *, extract(epoch FROM now() - started) AS age FROM skaidb.jobs ORDER BY started';
const COPIES = 'SELECT *, nullif(relid, 0) AS relation FROM pg_stat_progress_copy ORDER BY pid';
// The latest of each kind come first, so that index builds do not hide a backup.
const FINISHED_JOBS = `SELECT *, extract(epoch FROM finished - started) AS took, to_json(finished) #>> '{}' AS ended
  FROM (SELECT * FROM skaidb.finished_jobs
    ORDER BY row_number() OVER (PARTITION BY kind ORDER BY finished DESC), finished DESC LIMIT 50) j
  ORDER BY finished DESC`;
const TRANSACTIONS = 'SELECT * FROM skaidb.transactions ORDER BY age_ms DESC LIMIT 100';

/**
 * A refusal of one query does not hide the results of the others.
 * @param {Promise<Row[]>} rows
 * @returns {Promise<Part>}
 */
async function part(rows) {
  try {
    return { value: await rows };
  } catch (error) {
    if (error instanceof ApiError) return { error };
    throw error;
  }
}

/**
 * Replaces each row's `relation` by the table's name, in the databases that the role may use.
 * @param {Promise<Row[]>} loading
 * @param {AbortSignal} signal
 */
async function withNames(loading, signal) {
  const rows = await loading;
  for (const db of new Set(rows.map(({ datname }) => datname))) {
    const here = rows.filter((row) => row.datname === db && row.relation);
    if (!db || here.length === 0) continue;
    const params = [`{${here.map(({ relation }) => relation).join()}}`];
    const names = await part(select(RELATION_NAMES, signal, { db, params }));
    for (const row of here) {
      row.relation = names.value?.find(({ oid }) => oid === row.relation)?.name ?? `OID ${row.relation}`;
    }
  }
  return rows;
}

/**
 * The queries run one after the other, so that they do not list each other.
 * @param {AbortSignal} signal
 */
async function load(signal) {
  const sessions = await select(SESSIONS, signal);
  const jobs = await part(select(JOBS, signal));
  const copies = await part(withNames(select(COPIES, signal), signal));
  const waits = await part(withNames(lockWaits(signal), signal));
  const finished = await part(select(FINISHED_JOBS, signal));
  return { sessions, jobs, copies, finished, waits, transactions: await part(select(TRANSACTIONS, signal)) };
}

/**
 * @param {Row} session
 * @param {boolean} terminate
 * @param {string} label
 */
function signalButton({ pid, usename, datname, query }, terminate, label) {
  const target = `session ${pid}${usename ? ` of ${usename}` : ''}`;
  const title = terminate ? `Terminate ${target}` : `Cancel the statement in ${target}`;
  return button(label, () => confirmAction({
    title: `${title}?`,
    effect: terminate ? `The connection to database ${datname} is closed, and its open transaction is rolled back.`
      : 'The statement that the session is running fails with SQLSTATE 57014. The connection stays open.',
    detail: query ?? undefined,
    verb: terminate ? 'Terminate' : 'Cancel statement',
    dangerous: true,
    run: async () => {
      await administer('cancel', { pid: Number(pid), terminate });
      return `The request was sent to session ${pid}`;
    },
  }), { class: terminate ? 'small risky' : 'small', title });
}

/**
 * Names the sessions whose end would release the chains of waits.
 * @param {Row[]} waits
 * @param {Row[]} sessions
 */
function rootList(waits, sessions) {
  // Only the longest waits are listed, so a blocker may have one that is not.
  const waiting = new Set(sessions.filter((s) => s.wait_event_type === 'Lock').map((s) => s.pid));
  return rootBlockers(waits).filter(({ pid }) => !waiting.has(pid)).slice(0, MOST_ROOTS).map(({ pid, blocked }) => {
    const s = sessions.find((row) => row.pid === pid);
    const who = s && [s.usename, s.application_name, s.client,
      s.state && `${s.state} for ${duration(number(s.state_age))}`];
    return h('div', { class: 'root', 'data-key': pid },
      notice('warn', `Session ${pid} blocks ${plural(blocked.length, 'session')}, and waits for no lock itself`,
        who?.filter(Boolean).join(' · '),
        s?.query && h('p', {}, 'Latest statement: ', h('code', {}, statement(s.query))),
        s && h('div', { class: 'buttons' }, signalButton(s, true, 'Terminate'))));
  });
}

/**
 * @param {Row[]} waits
 * @param {Row[]} sessions
 */
function waitList(waits, sessions) {
  if (waits.length === 0) return empty('No session is waiting for a lock.');
  /**
   * @param {string | null | undefined} pid
   * @param {boolean} blocker
   */
  const describe = (pid, blocker) => {
    const session = sessions.find((row) => row.pid === pid);
    return h('div', { class: 'party' },
      h('div', {}, h('b', {}, pid),
        session && h('span', { class: 'muted' }, ` ${session.usename} · ${session.state ?? 'details hidden'}`),
        h('div', {}, h('code', {}, statement(session?.query)))),
      blocker && session && signalButton(session, true, 'Terminate'));
  };
  /** @param {Row} wait */
  const object = ({ locktype, relation }) => {
    if (locktype === 'advisory') return 'advisory lock';
    return `${locktype === 'tuple' ? 'row of' : 'table'} ${relation}`;
  };
  return table('Lock waits', [
    { title: 'Waiting session', look: 'wrap', cell: (wait) => describe(wait.pid, false) },
    { title: 'Waits for', look: 'wrap', cell: (wait) => [object(wait), note(wait.mode)] },
    { title: 'Waiting', look: 'number', cell: (wait) => duration(number(wait.age)) },
    { title: 'Blocked by', look: 'wrap', cell: (wait) => blockersOf(wait).map((p) => describe(p, true)) },
  ], waits, { key: (wait) => wait.pid });
}

/**
 * @param {Row} work
 * @param {Row[]} sessions
 */
function cancelButton({ pid }, sessions) {
  const session = sessions.find((row) => row.pid === pid);
  return h('div', { class: 'buttons' }, session && signalButton(session, false, 'Cancel'));
}

/**
 * @param {Row[]} jobs
 * @param {Row[]} sessions
 */
function jobList(jobs, sessions) {
  if (jobs.length === 0) return empty('No job is running.');
  return table('Jobs', [
    { title: 'Job', look: 'wrap', cell: (job) => [h('b', {}, job.kind), note(job.detail)] },
    { title: 'Table', cell: (job) => [job.relname ?? NONE, note(job.datname && `in ${job.datname}`)] },
    { title: 'Progress', look: 'wrap', cell: (job) => h('div', { class: 'move' }, job.phase,
      job.progress && h('progress', { value: Number(job.progress), 'aria-label': 'Progress of the job' })) },
    { title: 'Rows', look: 'number', cell: (job) => [count(number(job.rows_done)),
      note(job.rows_total && `of ${count(number(job.rows_total))}`)] },
    { title: 'Running', look: 'number', cell: (job) => duration(number(job.age)) },
    { title: 'Actions', look: 'number', cell: (job) => cancelButton(job, sessions) },
  ], jobs, { key: (job) => job.id });
}

/**
 * @param {Row[]} copies
 * @param {Row[]} sessions
 */
function copyList(copies, sessions) {
  if (copies.length === 0) return empty('No COPY is running.');
  /** @param {Row} copy */
  const age = (copy) => sessions.find((row) => row.pid === copy.pid)?.state_age;
  return table('Copies', [
    { title: 'Command', cell: (copy) => [h('b', {}, copy.command ?? 'hidden'), note(`session ${copy.pid}`)] },
    { title: 'Table', cell: (copy) => [copy.relation ?? NONE, note(copy.datname && `in ${copy.datname}`)] },
    { title: 'Rows', look: 'number', cell: (copy) => count(number(copy.tuples_processed)) },
    { title: 'Size', look: 'number', cell: (copy) => bytes(number(copy.bytes_processed)) },
    { title: 'Running', look: 'number', cell: (copy) => duration(number(age(copy))) },
    { title: 'Actions', look: 'number', cell: (copy) => cancelButton(copy, sessions) },
  ], copies, { key: (copy) => copy.pid });
}

/** @param {Row[]} jobs */
function finishedList(jobs) {
  if (jobs.length === 0) return empty('No job has ended since the gateways started.');
  return table('Finished jobs', [
    { title: 'Job', look: 'wrap', cell: (job) => [h('b', {}, job.kind), note(job.detail)] },
    { title: 'Table', cell: (job) => [job.relname ?? NONE, note(job.datname && `in ${job.datname}`)] },
    { title: 'Result', look: 'wrap', cell: (job) => (job.sqlstate
      ? [badge('bad', `failed with ${job.sqlstate}`), note(job.error)] : badge('good', 'completed')) },
    { title: 'Took', look: 'number', cell: (job) => duration(number(job.took)) },
    { title: 'Ended', cell: (job) => moment(job.ended ?? null) },
  ], jobs, { look: 'tall' });
}

/** @param {Row} session */
function stateBadge({ state, wait_event_type: waiting }) {
  if (!state) return badge('plain', 'hidden');
  if (waiting === 'Lock') return badge('bad', 'waiting for a lock');
  if (state === 'active') return badge('good', state);
  return badge(state === 'idle' ? 'plain' : 'warn', state);
}

/** @param {Row[]} sessions */
function sessionList(sessions) {
  if (sessions.length === 0) return empty('There are no other sessions.');
  /** @param {Row} s */
  const client = (s) => [s.application_name, s.client].filter(Boolean).join(' · ');
  return table('Sessions', [
    { title: 'Session', look: 'wrap', cell: (s) => [h('b', {}, s.pid), note(client(s))] },
    { title: 'Role', cell: (s) => [s.usename, note(s.datname && `in ${s.datname}`)] },
    { title: 'State', cell: (s) => [stateBadge(s), note(s.state_age && `for ${duration(number(s.state_age))}`)] },
    { title: 'Transaction', look: 'number', cell: (s) => duration(number(s.transaction_age)) },
    { title: 'Latest statement', look: 'statement', cell: (s) => statement(s.query) },
    { title: 'Actions', look: 'number', cell: (s) => h('div', { class: 'buttons' },
      s.state === 'active' && signalButton(s, false, 'Cancel'), signalButton(s, true, 'Terminate')) },
  ], sessions.slice(0, MOST_SESSIONS), { key: (s) => s.pid, look: 'tall' });
}

/** @param {Row[]} transactions */
function transactionList(transactions) {
  if (transactions.length === 0) return empty('No transaction holds row locks or is committing.');
  return table('Transactions', [
    { title: 'State', cell: (t) => badge(t.state === 'waiting' ? 'bad' : 'info', t.state ?? NONE) },
    { title: 'ID', cell: (t) => t.id ?? t.name ?? NONE },
    { title: 'Age', look: 'number', cell: (t) => duration(Number(t.age_ms) / 1000) },
    { title: 'Locked keys', look: 'number', cell: (t) => count(number(t.keys)) },
    { title: 'Raft groups', look: 'number', cell: (t) => count(number(t.groups)) },
    { title: 'Size', look: 'number', cell: (t) => bytes(number(t.bytes)) },
    { title: 'Writers waiting for it', look: 'number', cell: (t) => count(number(t.waiting)) },
  ], transactions, { look: 'tall' });
}

/** @param {{sessions: Row[], jobs: Part, copies: Part, finished: Part, waits: Part, transactions: Part}} activity */
function show({ sessions, jobs, copies, finished, waits, transactions }) {
  const open = sessions.filter((s) => s.transaction_age);
  const idle = open.filter((s) => s.state !== 'active');
  const longestWait = waits.value?.[0];
  return [
    figures([
      ['Sessions', count(sessions.length), `${count(sessions.filter((s) => s.state === 'active').length)} active`],
      ['Open transactions', count(open.length), `${count(idle.length)} idle in transaction`],
      ['Oldest transaction', duration(number(open[0]?.transaction_age)),
        open[0] ? `Session ${open[0].pid}` : 'None is open'],
      ['Longest lock wait', duration(number(longestWait?.age)),
        longestWait ? `Session ${longestWait.pid}` : 'No session waits'],
    ]),
    panel('Lock waits', 'Longest first',
      loaded(waits, (rows) => [...rootList(rows, sessions), waitList(rows, sessions)])),
    panel('Jobs', 'Long work, oldest first', loaded(jobs, (rows) => jobList(rows, sessions))),
    panel('Copies', 'Running COPY statements', loaded(copies, (rows) => copyList(rows, sessions))),
    panel('Sessions', `Oldest transaction first${sessions.length > MOST_SESSIONS ? `; ${MOST_SESSIONS} shown` : ''}`,
      sessionList(sessions)),
    panel('Transactions', 'Those that hold row locks or are committing, oldest first',
      loaded(transactions, transactionList)),
    panel('Finished jobs', 'Latest first', loaded(finished, finishedList)),
  ];
}

/** @type {import('./main.js').Tab} */
export function activityTab() {
  return (root, signal) => {
    const draw = () => update(root, loaded(activity, show));
    const activity = poll(signal, 2000, load, draw);
    draw();
  };
}
