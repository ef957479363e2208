// Draws the geometries of a result as a map that can be zoomed and dragged.
import { button, h, svg } from './dom.js';
import { clip, count, plural } from './format.js';
import { empty, panel } from './widgets.js';
import { readShape } from './wkb.js';

/** @typedef {import('./wkb.js').Position} Position */
/** @typedef {import('./wkb.js').Shape & {colour: number, label: string}} Feature */

const SPATIAL_TYPE = /^(.*\.)?(geometry|geography)(\(.*\))?$/;
const [WIDTH, HEIGHT, MARGIN] = [1000, 480, 16];
const COLOURS = 8;
const DEGREES = 4326;
const GREATEST_ZOOM = 4096;

/** @param {import('./wkb.js').Shape} shape */
function positionsOf({ points, lines, areas }) {
  return [...points, ...lines.flat(), ...areas.flat().flat()];
}

/**
 * Fits the features into the picture. Degrees of longitude get their true width at the middle latitude.
 * @param {Feature[]} features
 * @param {boolean} inDegrees
 */
function project(features, inDegrees) {
  let [left, low, right, high] = [Infinity, Infinity, -Infinity, -Infinity];
  for (const [x, y] of features.flatMap(positionsOf)) {
    [left, low, right, high] = [Math.min(left, x), Math.min(low, y), Math.max(right, x), Math.max(high, y)];
  }
  const [midX, midY] = [left / 2 + right / 2, low / 2 + high / 2];
  const squeeze = inDegrees ? Math.max(Math.cos(midY * Math.PI / 180), 0.1) : 1;
  const unit = Math.max((right - left) * squeeze / (WIDTH - 2 * MARGIN), (high - low) / (HEIGHT - 2 * MARGIN)) || 1;
  /** @type {(p: Position) => string} */
  const place = ([x, y]) => [WIDTH / 2 + (x - midX) * squeeze / unit, HEIGHT / 2 - (y - midY) / unit]
    .map((n) => Number(n.toFixed(4)) || 0).join(' ');
  const corner = (/** @type {Position} */ p) => p.map((n) => Number(n.toPrecision(7))).join(' ');
  return { place, extent: `${corner([left, low])} to ${corner([right, high])}` };
}

/**
 * Areas come first, so that they hide no line or point.
 * @param {Feature[]} features
 * @param {(p: Position) => string} place
 */
function paths(features, place) {
  const line = (/** @type {Position[]} */ list) => (list.length > 0 ? `M${list.map(place).join('L')}` : '');
  /** @type {[look: string, outlines: (f: Feature) => string[]][]} */
  const layers = [
    ['area', (f) => f.areas.map((rings) => rings.map(line).join(''))],
    ['line', (f) => [f.lines.map(line).join('')]],
    ['point', (f) => [f.points.map((p) => `M${place(p)}h0`).join('')]],
  ];
  return layers.flatMap(([look, outlines]) => features.flatMap((f) => outlines(f).filter(Boolean).map((d) =>
    svg('path', { class: `${look} colour-${f.colour}`, d }, svg('title', {}, f.label)))));
}

/**
 * Lets the pointer drag the picture, and returns the buttons that zoom it.
 * @param {SVGSVGElement} picture
 */
function controls(picture) {
  let [x, y, zoom] = [WIDTH / 2, HEIGHT / 2, 1];
  const show = (/** @type {number} */ factor) => {
    zoom = Math.min(Math.max(zoom * factor, 1), GREATEST_ZOOM);
    if (zoom === 1) [x, y] = [WIDTH / 2, HEIGHT / 2];
    const [width, height] = [WIDTH / zoom, HEIGHT / zoom];
    picture.setAttribute('viewBox', `${x - width / 2} ${y - height / 2} ${width} ${height}`);
  };
  picture.onpointermove = (event) => {
    if (event.buttons !== 1) return;
    const pixel = WIDTH / zoom / picture.clientWidth;
    [x, y] = [x - event.movementX * pixel, y - event.movementY * pixel];
    show(1);
  };
  picture.ondblclick = (event) => {
    ({ x, y } = new DOMPoint(event.clientX, event.clientY).matrixTransform(picture.getScreenCTM()?.inverse()));
    show(2);
  };
  show(1);
  return h('div', { class: 'buttons end' }, button('Zoom in', () => show(2), { class: 'small' }),
    button('Zoom out', () => show(0.5), { class: 'small' }), button('Show all', () => show(0), { class: 'small' }));
}

/**
 * @param {string[]} columns
 * @param {string[]} types
 * @param {(string | null)[][]} rows
 * @returns {HTMLElement | false} false if no column has a spatial type
 */
export function map(columns, types, rows) {
  const spatial = [...columns.keys()].filter((i) => SPATIAL_TYPE.test(types[i] ?? ''));
  if (spatial.length === 0 || rows.length === 0) return false;
  const all = rows.flatMap((row, number) => {
    const label = [`Row ${count(number + 1)}`, ...columns.flatMap((name, i) =>
      (spatial.includes(i) ? [] : [`${name}: ${clip(row[i] ?? 'NULL', 80)}`]))].join('\n');
    return spatial.flatMap((i, nth) => {
      const shape = readShape(row[i] ?? '');
      return shape && positionsOf(shape).length > 0 ? [{ ...shape, colour: nth % COLOURS, label }] : [];
    });
  });
  const srid = all[0]?.srid;
  if (srid === undefined) return panel('Map', '', empty('All shapes are empty or NULL.'));
  const features = all.filter((f) => f.srid === srid);
  const { place, extent } = project(features, srid === DEGREES);
  const picture = svg('svg', { role: 'img', 'aria-label': 'Map' }, paths(features, place));
  const others = all.length - features.length;
  const omitted = others > 0 ? `; ${count(others)} with another SRID omitted` : '';
  const legend = spatial.map((i, nth) => h('li', { class: `colour-${nth % COLOURS}` }, columns[i]));
  return panel('Map', `${plural(features.length, 'shape')}, SRID ${srid}, ${extent}${omitted}`,
    h('div', { class: 'map' }, picture,
      h('div', { class: 'toolbar' }, h('ul', { class: 'legend' }, legend), controls(picture))));
}
