// The Events tab: the newest rows of skaidb.events.
import { get } from './api.js';
import { h, update } from './dom.js';
import { NONE, clip, count } from './format.js';
import { poll } from './poll.js';
import { badge, empty, loaded, moment, note, panel, statement, table } from './widgets.js';

/** @typedef {import('./api.js').LoggedEvent} LoggedEvent */

const MOST_SHOWN = 200;
const ALARMING = /^(DROP|TRUNCATE|NODE DEAD)/;

/** @param {LoggedEvent} e */
function author(e) {
  if (!e.client) return 'the cluster';
  return [e.user ?? NONE, note(e.role !== e.user && `as ${e.role}`),
    note([e.client, e.application_name].filter(Boolean).join(', '))];
}

/**
 * @param {LoggedEvent[]} events
 * @param {string} filter in lower case
 */
function eventList(events, filter) {
  const found = events.filter((e) => Object.values(e).join(' ').toLowerCase().includes(filter));
  const aside = `Newest first; ${count(Math.min(found.length, MOST_SHOWN))} of the last ${count(events.length)}`;
  return panel('Events', aside, found.length === 0 ? empty('No event matches.') : table('Events', [
    { title: 'Time', cell: (e) => moment(e.time) },
    { title: 'Command', cell: (e) => [badge(ALARMING.test(e.command) ? 'warn' : 'info', e.command), note(e.category)] },
    {
      title: 'Objects', look: 'wrap',
      cell: (e) => [clip(e.objects ?? NONE, 160), note(e.database && `in ${e.database}`)],
    },
    { title: 'By', look: 'wrap', cell: author },
    { title: 'Statement', look: 'wrap', cell: (e) => statement(e.statement) },
    { title: 'Restore to', look: 'wrap', cell: (e) => h('code', {}, e.restore_to) },
  ], found.slice(0, MOST_SHOWN), { key: (e) => String(e.id) }));
}

/** @type {import('./main.js').Tab} */
export function eventsTab() {
  return (root, signal, options) => {
    const filter = h('input', {
      type: 'search', placeholder: 'Filter by object, command or role', 'aria-label': 'Filter events', class: 'wide',
      value: options.get('filter'),
    });
    const list = h('div', { class: 'stack' });
    const draw = () => update(list, loaded(page, ({ events }) => eventList(events, filter.value.toLowerCase())));
    const page = poll(signal, 10000, (cancel) => get('events', cancel), draw);
    filter.addEventListener('input', draw, { signal });
    root.replaceChildren(filter, list);
    draw();
  };
}
