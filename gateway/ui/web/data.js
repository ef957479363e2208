// The Data tab: each table's placement, size and move.
import { get } from './api.js';
import { button, h, update } from './dom.js';
import { NONE, bytes, count, duration, plural, sentence } from './format.js';
import { holders, holdings } from './holdings.js';
import { poll } from './poll.js';
import { shardPanel } from './shards.js';
import { badge, empty, loaded, note, notice, panel, table } from './widgets.js';

/** @typedef {import('./api.js').Member} Member */
/** @typedef {import('./api.js').Table} Table */
/** @typedef {import('./api.js').Transition} Transition */

const MOST_ROWS = 2000;
// These are painted before the browser lays out the others.
const FIRST_ROWS = 50;
// The end of a move must show within two seconds.
const PERIOD_MS = 800;
const collator = new Intl.Collator('en', { numeric: true });

/** @type {Record<string, (a: Table, b: Table) => number>} */
const ORDERS = {
  Table: (a, b) => collator.compare(a.database, b.database) ||
    collator.compare(a.schema, b.schema) || collator.compare(a.name, b.name),
  Rows: (a, b) => b.rows - a.rows,
  Size: (a, b) => b.bytes - a.bytes,
};

/** @param {import('./api.js').TableName} t */
const keyOf = (t) => JSON.stringify([t.database, t.schema, t.name]);

/** @param {Table} t */
const unsettled = (t) => Number(t.transition || t.copies_missing > 0);

/** @param {Table} t */
const fullName = (t) => [h('b', {}, t.name), note(`${t.database}.${t.schema}`)];

/** @param {Table} t */
const replicas = (t) => (t.copies === t.replication ? count(t.copies) : `${t.copies} of ${t.replication}`);

/** @param {Table} t */
const kind = (t) => [t.kind,
  note(t.series_key && `series key ${t.series_key}`), note(t.retention && `retention ${t.retention}`)];

/** @param {Table} t */
function placement(t) {
  const rules = {
    cluster: 'cluster default',
    replication: `replication = ${t.replication}`,
    nodes: `pinned to ${t.nodes?.join(', ')}`,
  };
  return [rules[t.placement], note(t.zones && `in zones ${t.zones.join(', ')}`),
    note(t.leader_zone && `leaders in zone ${t.leader_zone}`),
    note(t.distribute_by && `distributed by ${t.distribute_by}`)];
}

/** @param {Table} t */
function indexes(t) {
  return [
    h('span', { title: t.indexes.map(({ name }) => name).join('\n') }, count(t.indexes.length)),
    ...t.indexes.filter(({ method }) => method !== 'btree').map(({ name, method }) => note(`${name}: ${method}`)),
    ...t.indexes.filter(({ state }) => state !== 'public').map(({ name, state }) => note(`${name}: ${state}`)),
  ];
}

// In ascending order.
const FAILURES = { nothing: 'nothing', node: 'a node', zone: 'a zone' };

/** @param {Table} t */
function survives(t) {
  const order = Object.keys(FAILURES);
  if (order.indexOf(t.survives) >= order.indexOf(t.intended)) return FAILURES[t.survives];
  return [badge(t.survives === 'nothing' ? 'bad' : 'warn', FAILURES[t.survives]),
    note(`intended: ${FAILURES[t.intended]}`)];
}

/** @param {Transition | undefined} move undefined until /transitions lists it */
function moving(move) {
  const eta = move?.eta_seconds ? ` · ${duration(move.eta_seconds)} left` : '';
  return h('div', { class: 'move' },
    badge('warn', '→ moving'),
    h('progress', { class: 'warn', value: move?.progress ?? 0, 'aria-label': 'Progress of the move' }),
    move && move.slots > 0 && note(`${count(move.slots_done)} of ${plural(move.slots, 'shard')}${eta}`),
    move?.waits_for && note(h('b', {}, `waiting for ${move.waits_for}`)));
}

/**
 * @param {Table} t
 * @param {Transition | undefined} move
 * @param {Member[]} nodes
 */
function status(t, move, nodes) {
  if (t.transition) return [moving(move)];
  if (t.copies_missing > 0) {
    return [badge('bad', 'replicas missing'),
      note(`${plural(t.copies_missing, 'shard replica')} missing on ${t.missing.join(', ')}`)];
  }
  const down = nodes.filter((node) => node.state === 'down' &&
    t.replicas.some(({ id, share }) => id === node.id && share > 0));
  if (down.length > 0) return [badge('bad', `${down.map(({ alias }) => alias).join(', ')} down`)];
  return [nodes.length > 0 ? badge('good', 'in place') : NONE];
}

/**
 * @param {Table[]} tables
 * @param {Transition[]} transitions
 * @param {Member[]} nodes
 * @param {{order: string, sortBy: (order: string) => void, limit: number}} view
 */
function tableList(tables, transitions, nodes, { order, sortBy, limit }) {
  const moves = new Map(transitions.map((move) => [keyOf(move), move]));
  /**
   * @param {string} title
   * @param {'ascending' | 'descending'} direction
   */
  const sortable = (title, direction) =>
    ({ title: button(title, () => sortBy(title)), sorted: order === title && direction });
  const rows = tables.toSorted((a, b) => unsettled(b) - unsettled(a) || (ORDERS[order]?.(a, b) ?? 0));
  /** @type {import('./widgets.js').Column<Table>[]} */
  const columns = [
    { ...sortable('Table', 'ascending'), look: 'wrap', cell: fullName },
    { title: 'Status', cell: (t) => status(t, moves.get(keyOf(t)), nodes) },
    { title: 'Kind', look: 'wrap', cell: kind },
    { title: 'Placement', look: 'wrap', cell: placement },
    { title: 'Nodes', cell: (t) => holders(t, nodes) },
    { title: 'Replicas', look: 'number', cell: replicas },
    { ...sortable('Rows', 'descending'), look: 'number', cell: (t) => count(t.rows) },
    { ...sortable('Size', 'descending'), look: 'number', cell: (t) => bytes(t.bytes) },
    { title: 'Indexes', look: 'number', cell: indexes },
    { title: 'Survives', cell: survives },
  ];
  return [
    table('Tables', columns, rows.slice(0, limit), { key: keyOf }),
    rows.length > MOST_ROWS && empty(`The first ${count(MOST_ROWS)} tables are shown. Filter to find others.`),
  ];
}

/** @type {import('./main.js').Tab} */
export function dataTab() {
  const filter = h('input', {
    type: 'search', placeholder: 'Filter by table, schema or database', 'aria-label': 'Filter tables', class: 'wide',
  });
  let order = 'Table';
  return (root, signal) => {
    const content = h('div', { class: 'stack' });
    let drawn = '';
    let limit = FIRST_ROWS;
    /** @param {string} column */
    const sortBy = (column) => {
      order = column;
      draw();
    };
    /** @param {import('./api.js').Pages['tables']} page */
    const show = ({ tables: all, notices = [] }) => {
      const word = filter.value.trim().toLowerCase();
      /** @param {import('./api.js').TableName} t */
      const matches = (t) => `${t.database}.${t.schema}.${t.name}`.toLowerCase().includes(word);
      const shown = all.filter(matches);
      const nodes = cluster.value?.members ?? [];
      const warnings = h('div', { class: 'stack' },
        [...new Set(notices.map(({ message }) => sentence(message)))].map((message) => notice('warn', message)));
      if (shown.length === 0) {
        return [warnings, panel('Tables', null, empty(all.length > 0 ? 'No table matches the filter.'
          : 'There are no tables yet. Create one in the SQL console.'))];
      }
      const total = (shown.length < all.length ? `${count(shown.length)} of ` : '') + plural(all.length, 'table');
      return [warnings,
        panel('Which node holds what', 'Estimated from each node’s share of the shards',
          loaded(cluster, () => holdings(shown, nodes))),
        panel('Tables', `${total} · ${bytes(shown.reduce((sum, t) => sum + t.bytes, 0))} in one replica`,
          tableList(shown, transitions.value?.transitions ?? [], nodes, { order, sortBy, limit })),
        shardPanel(shards.value?.filter(matches) ?? [])];
    };
    const draw = () => {
      // Building a thousand rows costs more than noticing that nothing changed.
      const state = JSON.stringify([tables, transitions.value, filter.value, order, limit, cluster.error?.message,
        shards.value, cluster.value?.members.map((node) => [node.id, node.alias, node.state])]);
      if (state !== drawn) update(content, loaded(tables, show));
      drawn = state;
      if (tables.value && limit === FIRST_ROWS) {
        requestAnimationFrame(() => setTimeout(() => {
          limit = MOST_ROWS;
          draw();
        }));
      }
    };
    const tables = poll(signal, PERIOD_MS, (s) => get('tables', s), draw);
    const transitions = poll(signal, PERIOD_MS, (s) => get('transitions', s), draw);
    const cluster = poll(signal, 2000, (s) => get('cluster', s), draw);
    const shards = poll(signal, 5000, async (s) => (await get('shards', s)).shards
      .filter(({ shard }, i, all) => shard > 0 || all[i + 1]?.shard), draw);
    filter.oninput = draw;
    root.append(h('div', { class: 'toolbar' }, filter), content);
    draw();
  };
}
