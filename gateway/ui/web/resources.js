// What each node uses of its machine. GET /cluster has counters, so the rates
// come from the difference between two answers.
import { h } from './dom.js';
import { NONE, bytes, duration, percent } from './format.js';

/** @typedef {import('./api.js').Member} Member */
/** @typedef {import('./api.js').Resources} Resources */
/**
 * The figures of the last seconds; null if there was nothing to measure.
 * @typedef {object} Usage
 * @property {number | null} cpu busy processors
 * @property {number | null} hits the share of page requests that the cache served
 * @property {number | null} read seconds to read a page
 * @property {number | null} flush seconds to flush the log
 */
/** @typedef {Member & {usage: Usage}} Node */

const WINDOW_US = 10e6;
const SLOW_DISK_SECONDS = 0.05;

/** @type {Map<number, Resources[]>} by node, oldest first */
const samples = new Map();

/**
 * @param {number} part
 * @param {number} whole
 */
function ratio(part, whole) {
  return whole > 0 && part >= 0 ? part / whole : null;
}

/**
 * @param {Member} member
 * @returns {Usage}
 */
function usageOf({ id, resources: now }) {
  if (!now?.sampled_us) return { cpu: null, hits: null, read: null, flush: null };
  const time = now.sampled_us;
  // A counter falls when the node restarts.
  const kept = (samples.get(id) ?? []).filter(({ sampled_us: then = 0, cpu_us: cpu }) =>
    then <= time && time - then <= WINDOW_US && cpu <= now.cpu_us);
  samples.set(id, [...kept, now]);
  const before = kept[0] ?? now;
  /** @param {keyof Resources} name */
  const rise = (name) => (now[name] ?? 0) - (before[name] ?? 0);
  return {
    cpu: ratio(rise('cpu_us'), rise('sampled_us')),
    hits: ratio(rise('cache_requests') - rise('cache_misses'), rise('cache_requests')),
    read: ratio(rise('read_us') / 1e6, rise('cache_misses')),
    flush: ratio(rise('flush_us') / 1e6, rise('flushes')),
  };
}

/**
 * Call it once for each answer.
 * @param {import('./api.js').Cluster} cluster
 */
export function withUsage(cluster) {
  return { ...cluster, members: cluster.members.map((member) => ({ ...member, usage: usageOf(member) })) };
}

/** @param {number | null} seconds */
export function isSlow(seconds) {
  return (seconds ?? 0) >= SLOW_DISK_SECONDS;
}

/** @param {number | null} seconds */
function latency(seconds) {
  return isSlow(seconds) ? h('b', { class: 'alarm' }, `${duration(seconds)} (slow)`) : duration(seconds);
}

/** @param {Resources} resources */
function cacheUse({ cache_used_bytes: used, cache_size_bytes: size }) {
  return h('span', {}, `${bytes(used)} `, h('span', { class: 'note whole' }, `of ${bytes(size)}`));
}

/** @type {[label: string, show: (node: Node) => import('./dom.js').Child][]} */
export const RESOURCE_FIGURES = [
  ['CPU', ({ usage }) => percent(usage.cpu)],
  ['Memory', ({ resources }) => bytes(resources?.resident_bytes)],
  ['Cache', ({ resources: r }) => (r ? cacheUse(r) : NONE)],
  ['Cache hits', ({ usage }) => percent(usage.hits)],
  ['Disk read', ({ usage }) => latency(usage.read)],
  ['Disk flush', ({ usage }) => latency(usage.flush)],
];
