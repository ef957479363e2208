// The charts of the cluster's last 24 hours, from skaidb.metrics_history.
import { number, select } from './api.js';
import { chart } from './chart.js';
import { bytes, duration, percent, short } from './format.js';

/** @typedef {import('./api.js').Row} Row */

const MINUTE_MS = 60000;
const SHORTEST_SPAN_MS = 10 * MINUTE_MS;
const HISTORY = `SELECT extract(epoch FROM time) * 1000 AS time, statements / 60.0 AS statements,
    errors / 60.0 AS errors, mean_ms / 1000 AS latency, sessions, nodes_down, cpu,
    flush_ms / 1000 AS flush, disk_bytes
  FROM skaidb.metrics_history ORDER BY 1`;
/** @type {[column: string, title: string, name: string, format: typeof short, smallestTop: number][]} */
const CHARTS = [
  ['statements', 'Statements per second', 'all gateways', short, 4],
  ['latency', 'Mean latency', 'all gateways', duration, 0.002],
  ['errors', 'Errors per second', 'all gateways', short, 0.4],
  ['sessions', 'Open connections', 'peak', short, 4],
  ['cpu', 'CPU of the nodes', 'sum', percent, 0.2],
  ['flush', 'Disk flush', 'slowest node', duration, 0.002],
  ['disk_bytes', 'Disk space in use', 'fullest node', bytes, 4],
  ['nodes_down', 'Nodes down', 'peak', short, 4],
];

/** @param {AbortSignal} signal */
export function loadDay(signal) {
  return select(HISTORY, signal);
}

/**
 * A minute in which no gateway ran has no row, and interrupts the line.
 * @param {Row[]} rows
 * @param {string} column
 * @returns {import('./chart.js').Point[]}
 */
function pointsOf(rows, column) {
  return rows.flatMap((row, i) => {
    const point = { time: Number(row.time), value: number(row[column]) };
    const follows = i === 0 || point.time - Number(rows[i - 1]?.time) <= MINUTE_MS;
    return follows ? [point] : [{ time: point.time, value: null }, point];
  });
}

/**
 * @param {Row[]} rows oldest first; at least one
 * @param {number} width of a chart
 */
export function dayCharts(rows, width) {
  const to = Number(rows.at(-1)?.time);
  const from = Math.min(Number(rows[0]?.time), to - SHORTEST_SPAN_MS);
  return CHARTS.map(([column, title, name, format, smallestTop]) => chart({
    title, series: [{ name, colour: 0, points: pointsOf(rows, column) }], format, smallestTop, from, to, width,
  }));
}
