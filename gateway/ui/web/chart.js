// A line chart over time, with axes and a legend that shows the latest values.
import { h, svg } from './dom.js';
import { clock } from './format.js';

/** @typedef {{time: number, value: number | null}} Point a null value is a gap */
/** @typedef {{name: string, colour: number, points: Point[]}} Series */
/**
 * @typedef {object} Chart
 * @property {string} title
 * @property {Series[]} series
 * @property {(value: number | null | undefined) => string} format
 * @property {number} smallestTop the least value at the top of the axis
 * @property {number} from time at the left edge, in milliseconds
 * @property {number} to time at the right edge
 * @property {number} width in pixels
 */

const HEIGHT = 190;
const MARGIN = { top: 10, right: 8, bottom: 24, left: 56 };
const STEPS = 4;

/**
 * The least of 1, 2 or 5 times a power of ten that is at least `n`.
 * @param {number} n
 */
function roundUp(n) {
  const power = 10 ** Math.floor(Math.log10(n));
  return power * ([1, 2, 5].find((factor) => factor * power >= n) ?? 10);
}

/**
 * @param {Series} series
 * @param {(time: number) => number} x
 * @param {(value: number) => number} y
 */
function line({ points, colour }, x, y) {
  let path = '';
  let joined = false;
  for (const { time, value } of points) {
    if (value !== null) {
      // "h0" draws a dot for a point between two gaps.
      const at = `${x(time).toFixed(1)} ${y(value).toFixed(1)}`;
      path += joined ? `L${at}` : `M${at}h0`;
    }
    joined = value !== null;
  }
  const last = points.at(-1);
  return svg('g', { class: `colour-${colour}` },
    svg('path', { class: 'line', d: path }),
    typeof last?.value === 'number' &&
      svg('circle', { class: 'point', cx: x(last.time), cy: y(last.value), r: 3 }));
}

/** @param {Chart} options */
export function chart({ title, series, format, smallestTop, from, to, width }) {
  const values = series.flatMap(({ points }) => points.map(({ value }) => value ?? 0));
  const step = roundUp(Math.max(smallestTop, ...values) / STEPS);
  const right = width - MARGIN.right;
  const bottom = HEIGHT - MARGIN.bottom;
  /** @param {number} time */
  const x = (time) => MARGIN.left + (right - MARGIN.left) * (time - from) / (to - from);
  /** @param {number} value */
  const y = (value) => bottom - (bottom - MARGIN.top) * value / (step * STEPS);

  const axes = [];
  for (let i = 0; i <= STEPS; i++) {
    const level = y(i * step);
    axes.push(
      svg('line', { class: 'rule', x1: MARGIN.left, x2: right, y1: level, y2: level }),
      svg('text', { x: MARGIN.left - 8, y: level + 4, 'text-anchor': 'end' }, format(i * step)));
  }
  for (const [share, anchor] of /** @type {const} */ ([[0, 'start'], [0.5, 'middle'], [1, 'end']])) {
    const time = from + share * (to - from);
    axes.push(svg('text', { x: x(time), y: HEIGHT - 5, 'text-anchor': anchor }, clock(time)));
  }
  return h('figure', { class: 'card chart' },
    h('figcaption', {}, title),
    svg('svg', { viewBox: `0 0 ${width} ${HEIGHT}`, role: 'img', 'aria-label': title },
      axes, series.map((one) => line(one, x, y))),
    h('ul', { class: 'legend' }, series.map(({ name, colour, points }) =>
      h('li', { class: `colour-${colour}` }, name, h('b', {}, format(points.at(-1)?.value))))));
}
