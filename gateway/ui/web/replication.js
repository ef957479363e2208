// The Logical replication panel of the Admin tab: subscriptions and replication slots.
import { h } from './dom.js';
import { NONE, count } from './format.js';
import { badge, empty, note, table } from './widgets.js';

/** @typedef {import('./api.js').Stream} Stream */

/** @type {Record<Stream['state'], import('./widgets.js').Tone>} */
const TONES = {
  startup: 'info', copying: 'info', catchup: 'info', streaming: 'good', failed: 'bad', lost: 'bad',
  disabled: 'warn', inactive: 'warn',
};

/** @param {Stream} s */
function status(s) {
  const copies = s.tables !== null && s.tables_copied !== null && s.tables_copied < s.tables;
  return h('div', { class: 'move' },
    badge(TONES[s.state], s.state),
    copies && h('progress', { value: s.tables_copied, max: s.tables, 'aria-label': 'Progress of the copy' }),
    note(copies ? `${s.tables_copied} of ${s.tables} tables copied` : null),
    note(s.error));
}

/** @param {Stream[]} streams */
export function streamList(streams) {
  if (streams.length === 0) return empty('The cluster has no subscription and no replication slot.');
  return table('Logical replication', [
    { title: 'Kind', cell: (s) => s.kind },
    { title: 'Name', look: 'wrap', cell: (s) => [h('code', {}, s.name), note(`database ${s.database}`)] },
    { title: 'Status', look: 'wrap', cell: status },
    { title: 'Gateway', cell: (s) => s.gateway ?? NONE },
    { title: 'Lag', look: 'number', cell: (s) => (s.lag_seconds === null ? NONE : `${s.lag_seconds.toFixed(1)} s`) },
    { title: 'Transactions', look: 'number', cell: (s) => count(s.transactions) },
    { title: 'Rows', look: 'number', cell: (s) => count(s.rows) },
  ], streams, { key: (s) => `${s.kind} ${s.database} ${s.name}` });
}
