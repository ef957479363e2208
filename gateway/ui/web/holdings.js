// The pictures of which node holds what.
import { h, svg } from './dom.js';
import { bytes, plural } from './format.js';
import { badge, note } from './widgets.js';

/** @typedef {import('./api.js').Member} Member */
/** @typedef {import('./api.js').Table} Table */

// The largest tables get a colour each; the others share the next colour.
const NAMED_TABLES = 7;

/**
 * @param {Table} table
 * @param {Member} node
 */
function shareOf(table, node) {
  return table.replicas.find(({ id }) => id === node.id) ?? { share: 0, target_share: 0 };
}

/**
 * One square for each node, which shows how much of the table the node holds.
 * @param {Table} table
 * @param {Member[]} nodes
 */
export function holders(table, nodes) {
  const squares = nodes.map((node) => {
    const { share, target_share: target } = shareOf(table, node);
    const percent = (/** @type {number} */ n) => `${Math.round(n * 100)}%`;
    if (table.missing.includes(node.alias) && !table.transition) {
      return { look: 'bad', text: `${node.alias}: replicas missing` };
    }
    const fill = share >= 1 ? 'all' : (share > 0 ? 'some' : (target > 0 ? 'receives' : 'none'));
    const tone = node.state === 'down' ? 'bad' : (share === target ? 'info' : 'warn');
    const text = `${node.alias}: ${percent(share)}${share === target ? '' : ` → ${percent(target)}`}`;
    return { look: `${tone} ${fill}`, text: node.state === 'down' ? `${text} (down)` : text };
  });
  return h('div', { class: 'holders', role: 'img', 'aria-label': squares.map(({ text }) => text).join(', ') },
    squares.map(({ look, text }) => h('span', { class: look, title: text })));
}

/**
 * A bar for each node, divided among the tables. Sizes are estimates: a table's
 * size times the node's share of its shards.
 * @param {Table[]} tables
 * @param {Member[]} nodes
 */
export function holdings(tables, nodes) {
  const bySize = tables.toSorted((a, b) => b.bytes - a.bytes);
  const severalDatabases = new Set(tables.map(({ database }) => database)).size > 1;
  const parts = bySize.slice(0, NAMED_TABLES).map((table) => ({
    name: `${severalDatabases ? `${table.database}.` : ''}${table.schema}.${table.name}`,
    tables: [table],
  }));
  const others = bySize.slice(NAMED_TABLES);
  if (others.length > 0) parts.push({ name: plural(others.length, 'other table'), tables: others });

  const bars = nodes.map((node) => {
    const sizes = parts.map((part) =>
      part.tables.reduce((sum, table) => sum + table.bytes * shareOf(table, node).share, 0));
    return { node, sizes, total: sizes.reduce((a, b) => a + b, 0) };
  });
  const longest = Math.max(1, ...bars.map(({ total }) => total));
  const rows = bars.flatMap(({ node, sizes, total }) => {
    let left = 0;
    const segments = sizes.map((size, i) => {
      const x = left;
      left += size;
      return size > 0 && svg('rect',
        { class: `colour-${i}`, x: `${100 * x / longest}%`, width: `${100 * size / longest}%`, height: '100%' },
        svg('title', {}, `${parts[i]?.name}: ${bytes(size)}`));
    });
    const held = plural(tables.filter((table) => shareOf(table, node).share > 0).length, 'table');
    const down = node.state === 'down';
    return [
      h('div', {}, node.alias, down && ' ', down && badge('bad', 'down')),
      h('div', { class: down ? 'bar down' : 'bar' },
        svg('svg', { role: 'img', 'aria-label': `Tables on ${node.alias}` }, segments)),
      h('div', { class: 'number' }, note(`${held} · ${bytes(Math.round(total))}`)),
    ];
  });
  return h('div', { class: 'padded stack' },
    h('div', { class: 'holdings' }, rows),
    h('ul', { class: 'legend' }, parts.map(({ name }, i) => h('li', { class: `colour-${i}` }, name))));
}
