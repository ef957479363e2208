// Starts the web UI: the sign-in, the frame around the tabs, and the routing.
import { activityTab } from './activity.js';
import { adminTab } from './admin.js';
import { events, forgetSession, get, hasCredentials } from './api.js';
import { consoleTab } from './console.js';
import { dataTab } from './data.js';
import { button, h } from './dom.js';
import { eventsTab } from './events.js';
import { icon } from './icons.js';
import { loadTab } from './load.js';
import { showLogin } from './login.js';
import { metricsTab } from './metrics.js';
import { overviewTab } from './overview.js';
import { returnFromProvider } from './provider.js';
import { statementsTab } from './statements.js';
import { brand, failure, notice } from './widgets.js';

/** @typedef {{user: import('./api.js').User, signal: AbortSignal}} Session `signal` aborts at sign-out */
/**
 * Fills `root` until `signal` aborts. `options` are those of the address, as in #events?filter=DROP.
 * @typedef {(root: HTMLElement, signal: AbortSignal, options: URLSearchParams) => void} Show
 */
/** @typedef {(session: Session) => Show} Tab called once for each sign-in */

const THEME = 'skaidb.theme';

/** @type {{id: import('./icons.js').IconName, title: string, about: string, create: Tab}[]} */
const TABS = [
  { id: 'overview', title: 'Overview', about: 'The health of the cluster and its nodes.', create: overviewTab },
  { id: 'load', title: 'Load', about: 'What the nodes use, and which data is busiest.', create: loadTab },
  { id: 'statements', title: 'Statements', about: 'What takes the time, and its plan.', create: statementsTab },
  { id: 'data', title: 'Data', about: 'Where each table is stored, and what is moving.', create: dataTab },
  { id: 'console', title: 'SQL console', about: 'Each run uses a new session.', create: consoleTab },
  { id: 'metrics', title: 'Metrics', about: 'Live rates and latency of this gateway.', create: metricsTab },
  { id: 'activity', title: 'Activity', about: 'Sessions, transactions and lock waits.', create: activityTab },
  { id: 'events', title: 'Events', about: 'Who changed what, and when.', create: eventsTab },
  { id: 'admin', title: 'Admin', about: 'Maintenance, membership and the settings of this gateway.', create: adminTab },
];

function switchTheme() {
  const { dataset } = document.documentElement;
  const system = matchMedia('(prefers-color-scheme: dark)').matches ? 'dark' : 'light';
  dataset.theme = (dataset.theme || system) === 'dark' ? 'light' : 'dark';
  localStorage.setItem(THEME, dataset.theme === system ? '' : dataset.theme);
}

/** @param {import('./api.js').User} user */
function showFrame(user) {
  const session = new AbortController();
  const { signal } = session;
  let visit = new AbortController();
  /** @param {import('./dom.js').Child} reason */
  const signOut = (reason) => {
    session.abort();
    forgetSession();
    showLogin(showFrame, reason);
  };
  const tabs = TABS.map((tab) => ({
    ...tab,
    show: tab.create({ user, signal }),
    link: h('a', { href: `#${tab.id}` }, icon(tab.id), tab.title),
  }));
  const main = h('main');
  const route = () => {
    const [name, query] = location.hash.replace(/^#\/?/, '').split('?');
    const tab = tabs.find(({ id }) => id === name) ?? tabs[0];
    if (!tab) return;
    visit.abort();
    visit = new AbortController();
    for (const { link } of tabs) link.ariaCurrent = link === tab.link ? 'page' : null;
    document.title = `${tab.title} · skaidb`;
    const heading = h('h1', { tabindex: -1 }, tab.title);
    const root = h('div', { class: 'stack' });
    main.replaceChildren(h('header', {}, heading, h('p', { class: 'muted' }, tab.about)), root);
    heading.focus();
    tab.show(root, AbortSignal.any([signal, visit.signal]), new URLSearchParams(query));
  };
  document.body.replaceChildren(h('div', { class: 'frame' },
    h('header', { class: 'sidebar' }, h('div', {}, brand(),
      h('nav', { 'aria-label': 'Tabs' }, tabs.map(({ link }) => link)),
      h('div', { class: 'account' },
        h('p', {}, h('b', {}, user.name), location.host),
        button([icon('theme'), h('span', {}, 'Switch theme')], switchTheme, { 'aria-label': 'Switch theme' }),
        button([icon('leave'), h('span', {}, 'Sign out')], () => signOut(null), { 'aria-label': 'Sign out' })))),
    main));
  addEventListener('hashchange', route, { signal });
  events.addEventListener('refused',
    () => signOut(notice('warn', 'The gateway no longer accepts your credentials')), { signal });
  route();
}

async function start() {
  document.documentElement.dataset.theme = localStorage.getItem(THEME) ?? '';
  document.body.replaceChildren(h('p', { class: 'loading' }, 'Loading…'));
  try {
    await returnFromProvider();
    if (hasCredentials()) showFrame((await get('cluster', AbortSignal.timeout(30000))).user);
    else showLogin(showFrame, null);
  } catch (error) {
    forgetSession();
    showLogin(showFrame, failure(error, 'Check that it is running, and sign in again.'));
  }
}

await start();
