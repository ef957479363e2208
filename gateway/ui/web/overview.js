// The Overview tab: the health of the cluster, where to look for a cause, and a card for each node.
import { get } from './api.js';
import { h, update } from './dom.js';
import { NONE, bytes, count, duration, plural, sentence } from './format.js';
import { watchLeads } from './leads.js';
import { poll } from './poll.js';
import { RESOURCE_FIGURES, withUsage } from './resources.js';
import { badge, figures, loaded, note, notice } from './widgets.js';

/** @typedef {ReturnType<typeof withUsage>} Cluster */
/** @typedef {import('./resources.js').Node} Member */

/** @type {Record<Member['state'], import('./widgets.js').Tone>} */
const STATE_TONES = { up: 'good', down: 'bad', joining: 'info', leaving: 'warn', witness: 'info' };
const SEVERE_WARNINGS = ['node_down', 'no_quorum', 'disk_full', 'archive_failing'];
const DISK_WARNING_SHARE = 0.9;

/** @param {Cluster} cluster */
function health({ warnings, members }) {
  if (warnings.length > 0) {
    return warnings.map(({ code, message, hint }) => notice(SEVERE_WARNINGS.includes(code) ? 'bad' : 'warn',
      sentence(message), /^(archive|backup)_/.test(code) ? h('a', { href: '#admin' }, 'Show the error') : hint));
  }
  return [notice('good', members.length === 1 ? 'The only node is up' : `All ${members.length} nodes are up`,
    'The cluster reports no warning.')];
}

/** @param {Member['disk']} disk */
function diskUse(disk) {
  if (!disk?.total_bytes) return note('Disk use is unknown');
  const share = 1 - disk.free_bytes / disk.total_bytes;
  const tone = disk.writable ? (share > DISK_WARNING_SHARE ? 'warn' : 'info') : 'bad';
  return h('div', {},
    note(`Disk${disk.writable ? '' : ' full'}: ${bytes(disk.free_bytes)} free of ${bytes(disk.total_bytes)}`),
    h('progress', { class: tone, value: share.toFixed(3), 'aria-label': 'Disk space used' }));
}

/** @param {Member} node */
function nodeCard(node) {
  const down = node.state === 'down';
  const tone = node.problem && !down ? 'warn' : STATE_TONES[node.state];
  const facts = {
    Zone: node.zone ?? NONE,
    Data: bytes(node.bytes),
    'Feature level': count(node.level),
    'Raft groups': count(node.groups),
    'Groups led': count(node.leading),
    Lag: duration(node.lag_seconds),
    ...Object.fromEntries(RESOURCE_FIGURES.map(([label, show]) => [label, show(node)])),
  };
  const heard = node.last_heard_ms === null ? 'Does not answer'
    : `Last heard ${duration(Math.round(node.last_heard_ms / 1000) || 1)} ago`;
  return h('article', { class: `card node stack ${tone}`, 'data-key': node.id, 'aria-label': node.alias },
    h('div', {},
      h('header', {},
        h('div', {}, h('h3', {}, node.alias), note(`Node ${node.id} · ${node.address}`)),
        badge(tone, node.state)),
      h('dl', { class: 'facts' }, Object.entries(facts).map(([label, value]) =>
        h('div', {}, h('dt', {}, label), h('dd', {}, value))))),
    node.problem !== null && note(`Problem: ${node.problem}`),
    down ? note(heard) : diskUse(node.disk),
    node.moves > 0 && note(`${plural(node.moves, 'replica')} to receive or hand over`));
}

/**
 * @param {Cluster} cluster
 * @param {boolean} stale the latest request failed, so the health is unknown
 * @param {ReturnType<typeof watchLeads>} leads
 */
function overview(cluster, stale, leads) {
  const { members, gateway } = cluster;
  const down = members.filter(({ state }) => state === 'down').length;
  const stored = members.reduce((total, node) => total + (node.bytes ?? 0), 0);
  const service = gateway.draining ? 'Draining' : (gateway.ready ? 'Ready' : 'Not ready');
  return [
    h('div', { class: 'stack', id: 'health', role: 'status' }, !stale && health(cluster)),
    !stale && leads(members),
    figures([
      ['Nodes up', `${members.length - down} of ${members.length}`, down ? `${down} down` : 'None down'],
      ['Replication factor', count(cluster.replication_factor),
        plural(cluster.slots, 'hash slot')],
      ['Data stored', bytes(stored), down ? 'On the nodes that answer' : 'Counting all replicas'],
      ['This gateway', service, plural(gateway.sessions, 'session')],
      ['Version', gateway.version, `Feature level ${cluster.level}`],
    ]),
    h('h2', {}, 'Nodes'),
    h('div', { class: 'grid' }, members.map(nodeCard)),
    note(`Cluster ID ${cluster.cluster}`),
  ];
}

/** @type {import('./main.js').Tab} */
export function overviewTab({ signal: signedIn }) {
  return (root, signal) => {
    const draw = () => update(root, loaded(cluster, (value) => overview(value, Boolean(cluster.error), leads)));
    const cluster = poll(signal, 2000, async (s) => withUsage(await get('cluster', s)), draw);
    const leads = watchLeads(signedIn, signal, draw);
    draw();
  };
}
