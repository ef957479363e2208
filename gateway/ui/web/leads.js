// "Where to look" on the Overview tab: for each common cause of an incident, the
// worst case at present, with a link to the details.
import { ApiError, get, number, select } from './api.js';
import { h } from './dom.js';
import { clip, duration, percent, plural, sentence, short } from './format.js';
import { icon } from './icons.js';
import { lockWaits, rootBlockers } from './locks.js';
import { poll } from './poll.js';
import { isSlow } from './resources.js';
import { periodOf, rankStatements } from './statements.js';
import { note, panel, statement } from './widgets.js';

/** @typedef {import('./api.js').Row} Row */
/** @typedef {import('./resources.js').Node} Node */
/** @typedef {{finding: import('./dom.js').Child, remark?: string, alarming?: boolean, filter?: string}} Lead */

const LAST_DROP = `SELECT command, objects, usename, rolname, extract(epoch FROM now() - time) AS age
  FROM skaidb.events
  WHERE command ~ '^(DROP|TRUNCATE)' AND time > now() - interval '1 day' ORDER BY id DESC LIMIT 1`;
const LONG_WAIT_SECONDS = 1;
const RECENT_DROP_SECONDS = 3600;

/**
 * @param {import('./api.js').Load} all
 * @param {Node[]} nodes
 * @returns {Lead}
 */
function shardLead({ load, shards: [top] }, nodes) {
  if (!top?.load) return { finding: 'No table has had requests lately' };
  const leader = nodes.find(({ id }) => id === top.leader);
  return {
    finding: `Shard ${top.shard} of ${top.index ?? top.name} has ${percent(top.load / load)} of all requests`,
    remark: `${short(top.load)} requests/s${leader ? `, led by ${leader.alias}` : ''}`,
  };
}

/**
 * @param {import('./statements.js').Ranking} ranking
 * @returns {Lead}
 */
function statementLead(ranking) {
  const [top] = ranking.statements;
  if (!top?.ms) return { finding: `No statement has ended ${periodOf(ranking)}` };
  return {
    finding: h('code', {}, statement(top.query)),
    remark: `${percent(top.ms / ranking.ms)} of the time ${periodOf(ranking)}; `
      + `${duration(top.ms / top.calls / 1000)} per call`,
  };
}

/**
 * @param {Row[]} waits
 * @returns {Lead}
 */
function lockLead(waits) {
  if (waits.length === 0) return { finding: 'No session is waiting for a lock' };
  const [root] = rootBlockers(waits);
  const longest = number(waits[0]?.age) ?? 0;
  return {
    finding: root ? `Session ${root.pid} blocks ${plural(root.blocked.length, 'session')}`
      : plural(waits.length, 'session waits', 'sessions wait'),
    remark: `The longest wait has lasted ${duration(longest)}`,
    alarming: longest >= LONG_WAIT_SECONDS,
  };
}

/**
 * @param {Node[]} nodes
 * @returns {Lead}
 */
function diskLead(nodes) {
  // A stalled disk completes no flush, so it has no mean.
  const stalled = nodes.find(({ problem }) => problem?.includes('disk stalled'));
  if (stalled) return { finding: `The disk of ${stalled.alias} has stalled`, alarming: true };
  const [worst, next] = nodes.filter(({ usage }) => usage.flush !== null)
    .sort((a, b) => (b.usage.flush ?? 0) - (a.usage.flush ?? 0));
  if (!worst) return { finding: 'No flush has been timed yet' };
  return {
    finding: `${worst.alias} takes ${duration(worst.usage.flush)} to flush`,
    remark: next && `The next slowest, ${next.alias}, takes ${duration(next.usage.flush)}`,
    alarming: isSlow(worst.usage.flush),
  };
}

/**
 * @param {Row[]} events
 * @returns {Lead}
 */
function dropLead([event]) {
  if (!event) return { finding: 'Nothing was dropped or truncated in the last 24 hours' };
  const age = number(event.age) ?? 0;
  const role = event.rolname === event.usename ? '' : ` as ${event.rolname}`;
  return {
    finding: `${event.command}: ${clip(event.objects ?? '', 160)}`,
    remark: `By ${event.usename}${role}, ${duration(Math.max(1, Math.round(age)))} ago`,
    alarming: age < RECENT_DROP_SECONDS && /TABLE|SCHEMA|DATABASE|OWNED/.test(event.command ?? ''),
    filter: event.command ?? undefined,
  };
}

/**
 * An old finding would mislead, so a failure replaces it.
 * @template T
 * @param {import('./poll.js').Latest<T>} latest
 * @param {(value: T) => Lead} describe
 * @returns {Lead}
 */
function leadOf({ value, error }, describe) {
  if (error) return { finding: 'Unknown', remark: error instanceof ApiError ? sentence(error.message) : 'No answer' };
  return value === undefined ? { finding: 'Loading…' } : describe(value);
}

/**
 * @param {string} topic
 * @param {string} tab
 * @param {Lead} lead
 */
function leadRow(topic, tab, { finding, remark, alarming, filter }) {
  const href = `#${tab}${filter ? `?${new URLSearchParams({ filter })}` : ''}`;
  return h('li', { class: alarming && 'warn', 'aria-label': topic },
    h('a', { href }, topic), h('span', {}, alarming && icon('warn')), h('div', {}, finding, note(remark)));
}

/**
 * Polls until `signal` aborts. Each source is polled by itself, because some need
 * a quorum or privileges. Returns a function that draws the panel.
 * @param {AbortSignal} signedIn
 * @param {AbortSignal} signal
 * @param {() => void} changed
 */
export function watchLeads(signedIn, signal, changed) {
  const load = poll(signal, 10000, (s) => get('load', s), changed);
  const statements = poll(signal, 10000, (s) => rankStatements(signedIn, s), changed);
  const waits = poll(signal, 5000, lockWaits, changed);
  const drops = poll(signal, 15000, (s) => select(LAST_DROP, s), changed);
  /** @param {Node[]} nodes */
  return (nodes) => panel('Where to look', 'The worst case of each kind', h('ul', { class: 'leads' },
    leadRow('Busiest shard', 'load', leadOf(load, (all) => shardLead(all, nodes))),
    leadRow('Costliest statement', 'statements', leadOf(statements, statementLead)),
    leadRow('Lock waits', 'activity', leadOf(waits, lockLead)),
    leadRow('Slowest disk', 'load', diskLead(nodes)),
    leadRow('Last drop', 'events', leadOf(drops, dropLead))));
}
