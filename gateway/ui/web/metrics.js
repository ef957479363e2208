// The Metrics tab: charts of this gateway's /metrics, and of the cluster's last day.
import { request } from './api.js';
import { chart } from './chart.js';
import { dayCharts, loadDay } from './day.js';
import { h, update } from './dom.js';
import { duration, short } from './format.js';
import { poll } from './poll.js';
import { labelValues, parse, quantile, rate, sum } from './prometheus.js';
import { empty, loaded } from './widgets.js';

/** @typedef {import('./prometheus.js').Scrape} Scrape */
/** @typedef {{time: number, values: Map<string, Map<string, number | null>>}} Moment by chart and series */

const STATEMENTS = 'skaidb_gateway_statement_duration_seconds_count';
const BUCKETS = 'skaidb_gateway_statement_duration_seconds_bucket';
const ERRORS = 'skaidb_gateway_errors_total';
const SESSIONS = 'skaidb_gateway_sessions';
const CONNECTS = 'skaidb_gateway_sessions_total';
const KINDS = ['select', 'insert', 'update', 'delete', 'copy', 'commit', 'ddl', 'other'];
const PERCENTILES = [50, 95, 99];
const PERIOD_MS = 2000;
const DAY_PERIOD_MS = 10000;
const LONGEST_STEP_MS = 10000;
const WINDOW_MS = { least: 60000, most: 600000 };

/**
 * The values of all series for the time between two scrapes.
 * @param {Scrape} before
 * @param {Scrape} after
 * @returns {Moment}
 */
function measure(before, after) {
  /** @type {Moment['values']} */
  const values = new Map();
  values.set('rates', new Map(KINDS.map((kind) => [kind, rate(before, after, STATEMENTS, { kind })])));
  values.set('latency', new Map(PERCENTILES.map((p) => [`p${p}`, quantile(before, after, BUCKETS, p / 100)])));
  for (const p of PERCENTILES) {
    values.set(`p${p}`, new Map(KINDS.map((kind) => [kind, quantile(before, after, BUCKETS, p / 100, { kind })])));
  }
  values.set('errors', new Map([['all', rate(before, after, ERRORS)],
    ...labelValues(after, ERRORS, 'class').map((name) =>
      /** @type {const} */ ([`class ${name}`, rate(before, after, ERRORS, { class: name })]))]));
  values.set('sessions', new Map([['open', sum(after, SESSIONS)]]));
  values.set('connects', new Map([['accepted', rate(before, after, CONNECTS)]]));
  return { time: after.time, values };
}

/**
 * A chart's series. Those that are zero throughout are left out, but for the first.
 * @param {Moment[]} moments
 * @param {string} id of the chart
 * @returns {import('./chart.js').Series[]}
 */
function seriesOf(moments, id) {
  const names = [...moments.at(-1)?.values.get(id)?.keys() ?? []];
  return names
    .map((name) => ({
      name,
      points: moments.map(({ time, values }) => ({ time, value: values.get(id)?.get(name) ?? null })),
    }))
    .filter(({ points }, i) => i === 0 || points.some(({ value }) => value))
    .map((one, i) => ({ ...one, colour: KINDS.includes(one.name) ? KINDS.indexOf(one.name) : i % KINDS.length }));
}

/**
 * @param {Moment[]} moments
 * @param {string} percentile such as "p95"
 * @param {number} width of a chart
 */
function charts(moments, percentile, width) {
  const to = moments.at(-1)?.time ?? Date.now();
  const from = Math.min(moments[0]?.time ?? to, to - WINDOW_MS.least);
  /** @type {[id: string, title: string, format: typeof short, smallestTop: number][]} */
  const list = [
    ['rates', 'Statements per second', short, 4],
    ['latency', 'Latency of all statements', duration, 0.002],
    [percentile, `Latency by kind (${percentile})`, duration, 0.002],
    ['errors', 'Errors per second, by SQLSTATE class', short, 4],
    ['sessions', 'Open connections', short, 4],
    ['connects', 'New connections per second', short, 4],
  ];
  return list.map(([id, title, format, smallestTop]) =>
    chart({ title, series: seriesOf(moments, id), format, smallestTop, from, to, width }));
}

/** @type {import('./main.js').Tab} */
export function metricsTab() {
  /** @type {Moment[]} */
  let moments = [];
  /** @type {Scrape | undefined} */
  let previous;
  const period = h('select', { name: 'period' }, h('option', { value: 'live' }, 'This gateway, 10 minutes'),
    h('option', { value: 'day' }, 'The cluster, 24 hours'));
  const percentile = h('select', {}, PERCENTILES.map((p) => h('option', { selected: p === 95 }, `p${p}`)));

  /** @param {AbortSignal} signal */
  const scrape = async (signal) => {
    const text = await (await request('metrics', signal)).text();
    const now = parse(text, Date.now(), [STATEMENTS, BUCKETS, ERRORS, SESSIONS, CONNECTS]);
    const before = previous;
    previous = now;
    moments = moments.filter(({ time }) => time > now.time - WINDOW_MS.most);
    if (before && now.time > before.time && now.time - before.time < LONGEST_STEP_MS) {
      moments.push(measure(before, now));
    } else if (moments.length > 0) {
      moments.push({ time: now.time, values: new Map() });
    }
    return moments;
  };

  return (root, signal) => {
    const problem = h('div', { class: 'stack' });
    const grid = h('div', { class: 'charts' });
    const remark = h('span', { class: 'note' });
    const byKind = h('label', { class: 'inline end' }, 'Percentile by kind', percentile);
    let choice = new AbortController();
    /** @type {import('./poll.js').Latest<import('./api.js').Row[]> | undefined} */
    let day;
    const draw = () => {
      const width = Math.round(grid.querySelector('svg')?.getBoundingClientRect().width ?? 0) || 480;
      if (day) {
        update(problem, loaded(day, (rows) => rows.length === 0 && empty('No minute has been recorded yet.')));
        update(grid, day.value?.length ? dayCharts(day.value, width) : null);
      } else {
        update(problem, loaded(scrapes, () => null));
        update(grid, scrapes.value && charts(scrapes.value, percentile.value, width));
      }
    };
    const scrapes = poll(signal, PERIOD_MS, scrape, draw);
    const start = () => {
      choice.abort();
      choice = new AbortController();
      day = period.value === 'day'
        ? poll(AbortSignal.any([signal, choice.signal]), DAY_PERIOD_MS, loadDay, draw) : undefined;
      percentile.disabled = day !== undefined;
      update(remark, day ? 'One point for each minute, as the nodes have stored it.'
        : 'Sampled every 2 seconds while this tab is open.');
      draw();
    };
    period.onchange = start;
    percentile.onchange = draw;
    addEventListener('resize', draw, { signal });
    root.append(h('div', { class: 'toolbar' }, h('label', { class: 'inline' }, 'Period', period), remark, byKind),
      problem, grid);
    start();
  };
}
