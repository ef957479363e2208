// The Shards panel of the Data tab: the shards of tables that are split.
import { h } from './dom.js';
import { NONE, bytes, clip, count, plural, short } from './format.js';
import { badge, empty, note, panel, table } from './widgets.js';

/** @typedef {import('./api.js').Shard} Shard */

const MOST_ROWS = 500;

/**
 * @param {Shard} shard
 * @param {string | null} key
 */
export function bound(shard, key) {
  if (key === null) return NONE;
  return shard.sharding === 'hash' ? `hash slot ${key}` : h('code', { title: key }, clip(key, 40));
}

/** @param {Shard} s */
export function shardKey(s) {
  return JSON.stringify([s.database, s.schema, s.name, s.index, s.shard]);
}

/** @param {Shard[]} shards */
export function shardPanel(shards) {
  return shards.length > 0 && panel('Shards', `${plural(shards.length, 'shard')} of split tables and indexes`,
    table('Shards', [
      { title: 'Table', look: 'wrap', cell: (s) => [h('b', {}, s.name), note(s.index ?? `${s.database}.${s.schema}`)] },
      { title: 'From', look: 'wrap', cell: (s) => bound(s, s.start_key) },
      { title: 'Below', look: 'wrap', cell: (s) => bound(s, s.end_key) },
      { title: 'Size', look: 'number', cell: (s) => bytes(s.bytes) },
      { title: 'Requests/s', look: 'number', cell: (s) => short(s.load) },
      { title: 'Nodes', cell: (s) => [s.nodes.join(', '), note(s.moving_to !== null && badge('warn', '→ moving'))] },
    ], shards.slice(0, MOST_ROWS), { key: shardKey }),
    shards.length > MOST_ROWS && empty(`The first ${count(MOST_ROWS)} shards are shown. Filter to find others.`));
}
