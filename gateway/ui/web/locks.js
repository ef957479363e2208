// Lock waits, and the sessions at the heads of their chains.
import { select } from './api.js';

/** @typedef {import('./api.js').Row} Row */

const WAITS = `SELECT l.pid, locktype, mode, relation, datname,
    extract(epoch FROM now() - waitstart) AS age, array_to_string(pg_blocking_pids(l.pid), ' ') AS blockers
  FROM (SELECT * FROM pg_locks WHERE NOT granted ORDER BY waitstart LIMIT 50) l
  LEFT JOIN pg_database d ON d.oid = l.database ORDER BY waitstart`;

/**
 * The longest waits, longest first.
 * @param {AbortSignal} signal
 */
export function lockWaits(signal) {
  return select(WAITS, signal);
}

/** @param {Row} wait */
export function blockersOf(wait) {
  return [...wait.blockers?.match(/\d+/g) ?? []];
}

/**
 * The sessions that block others and do not wait themselves. Each comes with the
 * sessions that wait for it, directly or not. The one with the most is first.
 * @param {Row[]} waits
 */
export function rootBlockers(waits) {
  const roots = new Set(waits.flatMap(blockersOf).filter((pid) => !waits.some((wait) => wait.pid === pid)));
  return [...roots].map((pid) => {
    // The iteration of a Set also visits what is added during it.
    const chain = new Set([pid]);
    for (const blocker of chain) {
      for (const wait of waits) {
        if (wait.pid && blockersOf(wait).includes(blocker)) chain.add(wait.pid);
      }
    }
    return { pid, blocked: [...chain].slice(1) };
  }).sort((a, b) => b.blocked.length - a.blocked.length);
}
