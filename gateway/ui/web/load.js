// The Load tab: the resources of the nodes, and the busiest shards and tables.
import { get } from './api.js';
import { h, update } from './dom.js';
import { NONE, bytes, count, percent, short } from './format.js';
import { poll } from './poll.js';
import { RESOURCE_FIGURES, withUsage } from './resources.js';
import { bound, shardKey } from './shards.js';
import { badge, empty, loaded, note, panel, share, table } from './widgets.js';

/** @typedef {import('./api.js').Load} Load */
/** @typedef {import('./resources.js').Node} Node */

const IDLE = 'No table has had requests lately.';

/** @param {Node[]} nodes */
function nodeList(nodes) {
  return table('Node resources', [
    { title: 'Node', cell: (node) => h('b', {}, node.alias) },
    {
      title: 'State',
      cell: ({ problem, state }) => badge(problem || state === 'down' ? 'bad' : 'good', problem ?? state),
    },
    ...RESOURCE_FIGURES.map(([title, cell]) => ({ title, cell, look: /** @type {const} */ ('number') })),
    { title: 'Groups led', look: 'number', cell: (node) => count(node.leading) },
  ], nodes, { key: (node) => String(node.id) });
}

/**
 * @param {Load} all
 * @param {Node[]} nodes
 */
function shardList({ load, shards }, nodes) {
  if (shards.length === 0) return empty(IDLE);
  return table('Busiest shards', [
    {
      title: 'Table', look: 'wrap',
      cell: (s) => [h('b', {}, s.name), note(`${s.index ? `index ${s.index}, ` : ''}in ${s.database}.${s.schema}`)],
    },
    { title: 'Shard', cell: (s) => count(s.shard) },
    { title: 'Keys from', look: 'wrap', cell: (s) => bound(s, s.start_key) },
    { title: 'Below', look: 'wrap', cell: (s) => bound(s, s.end_key) },
    { title: 'Leader', cell: (s) => nodes.find(({ id }) => id === s.leader)?.alias ?? NONE },
    { title: 'Size', look: 'number', cell: (s) => bytes(s.bytes) },
    { title: 'Requests/s', look: 'number', cell: (s) => short(s.load) },
    { title: 'Share of all requests', cell: (s) => share((s.load ?? 0) / load) },
  ], shards, { key: shardKey });
}

/** @param {Load} all */
function tableList({ load, tables }) {
  if (tables.length === 0) return empty(IDLE);
  return table('Busiest tables', [
    { title: 'Table', look: 'wrap', cell: (t) => [h('b', {}, t.name), note(`in ${t.database}.${t.schema}`)] },
    { title: 'Shards', look: 'number', cell: (t) => count(t.shards) },
    { title: 'Requests/s', look: 'number', cell: (t) => short(t.load) },
    { title: 'Share of all requests', cell: (t) => share(t.load / load) },
  ], tables);
}

/** @type {import('./main.js').Tab} */
export function loadTab() {
  return (root, signal) => {
    const draw = () => update(root,
      panel('Node resources', `Means of the last 10 seconds; ${percent(1)} CPU is one busy processor`,
        loaded(cluster, ({ members }) => nodeList(members))),
      panel('Busiest shards', 'Sampled over about a minute; a scan counts as one request',
        loaded(load, (all) => shardList(all, cluster.value?.members ?? []))),
      panel('Busiest tables', 'With their indexes', loaded(load, tableList)));
    const cluster = poll(signal, 2000, async (s) => withUsage(await get('cluster', s)), draw);
    const load = poll(signal, 5000, (s) => get('load', s), draw);
    draw();
  };
}
