// The Admin tab: actions on the cluster, its backups and logical replication, and the settings of this gateway.
import { ApiError, administer, get } from './api.js';
import { backupList } from './backups.js';
import { confirmAction } from './dialog.js';
import { button, h, update } from './dom.js';
import { NONE } from './format.js';
import { poll } from './poll.js';
import { streamList } from './replication.js';
import { badge, empty, loaded, note, notice, panel, table } from './widgets.js';

/** @typedef {import('./api.js').Cluster} Cluster */
/** @typedef {import('./dom.js').Child} Child */

/**
 * A sentence about a finished action, with the figures and notices of its answer.
 * @param {string} sentence
 * @param {import('./api.js').ActionAnswer} answer
 */
function outcome(sentence, { result = {}, notices = [] }) {
  const figures = Object.entries(result).map(([name, value]) => `${name.replaceAll('_', ' ')}: ${value}`);
  return [sentence + (figures.length > 0 ? ` (${figures.join(', ')})` : ''),
    ...notices.map(({ severity, message }) => `${severity}: ${message}`)].join('. ');
}

/**
 * @param {string} title
 * @param {string} about
 * @param {...Child} controls
 */
function card(title, about, ...controls) {
  return h('form', { class: 'card action', 'aria-label': title },
    h('h2', {}, title), h('p', {}, about), h('div', { class: 'toolbar' }, controls));
}

/** @param {Cluster} cluster */
function maintenance({ cluster, members }) {
  const target = `cluster ${cluster.slice(0, 8)}`;
  const detail = `Nodes: ${members.map(({ alias }) => alias).join(', ')}`;
  const repair = 'Compares the replicas of every Raft group, and resynchronizes those that differ. It reads all data.';
  const reclaim = 'Deletes the replicas that have moved to other nodes, which frees their disk space.';
  return [
    card('Repair', repair, button('Repair…', () => confirmAction({
      title: `Repair ${target}?`, effect: repair, detail, verb: 'Repair',
      run: async () => outcome('The repair has finished', await administer('repair', {})),
    }))),
    card('Reclaim disk space', reclaim, button('Reclaim…', () => confirmAction({
      title: `Reclaim disk space in ${target}?`, effect: reclaim, detail, verb: 'Reclaim',
      run: async () => outcome('The space was reclaimed', await administer('reclaim', {})),
    }))),
  ];
}

/** @param {Cluster} cluster */
function drain({ gateway: { draining } }) {
  const verb = draining ? 'Resume' : 'Drain';
  const effect = draining ? 'The gateway is draining. Resuming makes it accept SQL clients and report ready again.'
    : 'The gateway reports not ready, refuses new SQL clients, and closes each connection between transactions.';
  return card(`${verb} this gateway`, effect, button(`${verb}…`, () => confirmAction({
    title: `${verb} the gateway at ${location.host}?`, effect, verb, dangerous: !draining,
    run: async () => {
      await administer('drain', { resume: draining });
      return draining ? 'The gateway accepts clients again' : 'The gateway is draining';
    },
  })));
}

function addNodeCard() {
  const address = h('input', { name: 'address', placeholder: 'host:7433', required: true, pattern: '.*\\S.*' });
  const alias = h('input', { name: 'alias', placeholder: 'optional' });
  const form = card('Add a node', 'Start the node first, with an empty directory and the cluster key.',
    h('label', {}, 'Address', address), h('label', {}, 'Name', alias), h('button', { type: 'submit' }, 'Add…'));
  form.onsubmit = (event) => {
    event.preventDefault();
    const body = { address: address.value.trim(), alias: alias.value.trim() || undefined };
    confirmAction({
      title: `Add the node ${body.alias ? `${body.alias} ` : ''}at ${body.address}?`,
      effect: 'The node joins the cluster, and its share of the replicas starts moving to it at once.',
      verb: 'Add node',
      run: async () => outcome(`The node at ${body.address} is a member`, await administer('add-node', body)),
    });
  };
  return form;
}

/** @param {HTMLSelectElement} choice whose values are node numbers */
function removeNodeCard(choice) {
  const form = card('Remove a node', 'The node hands its replicas to the others, leaves the cluster, and exits.',
    h('label', {}, 'Node', choice), h('button', { type: 'submit', class: 'risky' }, 'Remove…'));
  form.onsubmit = (event) => {
    event.preventDefault();
    const node = Number(choice.value);
    const name = choice.selectedOptions[0]?.textContent;
    confirmAction({
      title: `Remove node ${name}?`,
      effect: 'Its replicas move to the other nodes. Then its process exits, and its data directory cannot be used ' +
        'again. Tables with a replica on every node lose one replica.',
      verb: 'Remove node',
      dangerous: true,
      run: async () => outcome(`The removal of ${name} has begun`, await administer('remove-node', { node })),
    });
  };
  return form;
}

/**
 * @param {import('./api.js').Setting[]} settings
 * @param {string} word
 */
function settingList(settings, word) {
  const shown = settings.filter((s) => `${s.name} ${s.description}`.toLowerCase().includes(word.trim().toLowerCase()));
  if (shown.length === 0) return empty('No setting matches the filter.');
  return table('Settings', [
    { title: 'Name', cell: (s) => h('code', {}, s.name) },
    { title: 'Value', look: 'wrap', cell: (s) => [h('code', {}, s.value || NONE),
      note(s.value !== s.default && s.default && `default: ${s.default}`)] },
    { title: 'Source', cell: (s) => badge(s.source === 'default' ? 'plain' : 'info', s.source) },
    { title: 'Description', look: 'wrap', cell: (s) => s.description },
  ], shown, { key: (s) => s.name });
}

/** @type {import('./main.js').Tab} */
export function adminTab({ user }) {
  return (root, signal) => {
    const state = h('div', { class: 'stack' });
    const operations = h('div', { class: 'grid fit' });
    const choice = h('select', { name: 'node', required: true });
    const actions = h('fieldset', { class: 'stack', 'aria-label': 'Actions' },
      operations, h('div', { class: 'grid fit' }, addNodeCard(), removeNodeCard(choice)));
    const filter = h('input', { type: 'search', placeholder: 'Filter', 'aria-label': 'Filter settings' });
    const list = h('div');
    const backupPanel = h('div', { hidden: true });
    const streamPanel = h('div');

    const drawActions = () => {
      actions.hidden = !cluster.value;
      actions.disabled = !cluster.value?.user.superuser;
      update(state, loaded(cluster, () => actions.disabled &&
        notice('info', 'These actions need a superuser', `The role ${user.name} is not one.`)));
      if (!cluster.value) return;
      update(operations, maintenance(cluster.value), drain(cluster.value));
      const chosen = choice.value;
      update(choice, h('option', { value: '' }, 'Choose a node'),
        cluster.value.members.map(({ id, alias, address }) => h('option', { value: id }, `${alias} (${address})`)));
      choice.value = chosen;
    };
    const drawSettings = () => update(list, loaded(config, ({ settings }) => settingList(settings, filter.value)));
    const drawBackups = () => {
      backupPanel.hidden = backups.error instanceof ApiError && backups.error.status === 403;
      update(backupPanel, !backupPanel.hidden &&
        panel('Backups', '', loaded(backups, (answer) => backupList(answer.backups))));
    };
    const drawStreams = () => update(streamPanel,
      panel('Logical replication', '', loaded(replication, (answer) => streamList(answer.streams))));
    const replication = poll(signal, 2000, (s) => get('replication', s), drawStreams);
    const backups = poll(signal, 2000, (s) => get('backups', s), drawBackups);
    const cluster = poll(signal, 2000, (s) => get('cluster', s), drawActions);
    const config = poll(signal, 30000, (s) => get('config', s), drawSettings);
    filter.oninput = drawSettings;
    root.append(state, actions, backupPanel, streamPanel, panel('Settings', filter, list));
    drawActions();
    drawSettings();
  };
}
