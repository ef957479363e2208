// The Backups panel of the Admin tab: the rows of skaidb.backups.
import { h } from './dom.js';
import { bytes, count, sentence } from './format.js';
import { badge, empty, moment, note, table } from './widgets.js';

/** @typedef {import('./api.js').Backup} Backup */

/** @type {Record<Backup['state'], import('./widgets.js').Tone>} */
const TONES = {
	running : 'info',
	completed : 'good',
	failed : 'bad',
	archiving : 'good',
	retrying : 'bad',
	standby : 'info',
	stopped : 'warn',
	waiting : 'good',
	unreachable : 'bad',
	partial : 'bad',
	applying : 'good',
	paused : 'warn',
	promoting : 'info',
	demoting : 'info',
	displaced : 'bad',
	rejoining : 'warn',
};

/** @param {Backup} b */
function status(b) {
  return h('div', { class: 'move' },
    badge(TONES[b.state], b.state),
    b.state === 'running' && h('progress', { value: b.progress ?? 0, 'aria-label': 'Progress of the backup' }),
    note(b.due && `Due ${new Date(b.due).toLocaleString('en-GB')}`),
    note(b.error && sentence(b.error)));
}

/** @param {Backup[]} backups */
export function backupList(backups) {
  if (backups.length === 0) {
    return empty('No backup has run in the last 24 hours, and no gateway has an archive or a schedule.');
  }
  return table('Backups', [
    { title: 'Kind', cell: (b) => [b.kind, note(b.schedule && `${b.schedule} (UTC)`)] },
    { title: 'Directory', look: 'wrap', cell: (b) => [h('code', {}, b.directory), note(`gateway ${b.gateway}`)] },
    { title: 'Status', look: 'wrap', cell: status },
    { title: 'Started', cell: (b) => moment(b.started) },
    { title: 'Data as of', cell: (b) => moment(b.as_of) },
    { title: 'Rows', look: 'number', cell: (b) => count(b.rows) },
    { title: 'Size', look: 'number', cell: (b) => bytes(b.bytes) },
  ], backups, { key: (b) => `${b.kind} ${b.gateway} ${b.started}` });
}
