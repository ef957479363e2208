// Reads the text form of a geometry or geography, which is EWKB in hexadecimal.

/** @typedef {[x: number, y: number]} Position */
/**
 * What there is to draw. An area is a list of rings. Arcs have become lines.
 * @typedef {{srid: number, points: Position[], lines: Position[][], areas: Position[][][]}} Shape
 */

const [POINT, LINE, POLYGON, ARCS, COMPOUND, CURVED_POLYGON, TRIANGLE] = [1, 2, 3, 8, 9, 10, 17];
const [HAS_Z, HAS_M, HAS_SRID] = [0x80000000, 0x40000000, 0x20000000];
const ARC_STEPS = 32;

/**
 * Positions along the arc from a through b to c, without a.
 * @param {Position} a
 * @param {Position} b
 * @param {Position} c
 * @returns {Position[]}
 */
function arc(a, b, c) {
  const [bx, by, cx, cy] = [b[0] - a[0], b[1] - a[1], c[0] - a[0], c[1] - a[1]];
  const [turn, b2, c2] = [2 * (bx * cy - by * cx), bx * bx + by * by, cx * cx + cy * cy];
  if (turn === 0 && c2 > 0) return [b, c];
  const [x, y] = c2 === 0 ? [bx / 2, by / 2] : [(b2 * cy - c2 * by) / turn, (c2 * bx - b2 * cx) / turn];
  const [radius, start] = [Math.hypot(x, y), Math.atan2(-y, -x)];
  let sweep = Math.atan2(cy - y, cx - x) - start;
  if (c2 === 0) sweep = 2 * Math.PI;
  else if (sweep * turn < 0) sweep += 2 * Math.PI * Math.sign(turn);
  return Array.from({ length: ARC_STEPS }, (_, i) => {
    const angle = start + sweep * (i + 1) / ARC_STEPS;
    return [a[0] + x + radius * Math.cos(angle), a[1] + y + radius * Math.sin(angle)];
  });
}

/** @param {Position[]} positions of a circular string */
function flatten(positions) {
  return positions.flatMap((c, i) => {
    const [a, b] = [positions[i - 2], positions[i - 1]];
    if (i === 0) return [c];
    return a && b && i % 2 === 0 ? arc(a, b, c) : [];
  });
}

/** A read beyond the end throws a RangeError, so a wrong count allocates nothing. */
class Reader {
  /** @param {string} hex */
  constructor(hex) {
    const bytes = Uint8Array.from({ length: hex.length / 2 }, (_, i) => parseInt(hex.slice(2 * i, 2 * i + 2), 16));
    this.view = new DataView(bytes.buffer);
    this.at = 0;
    this.little = true;
    this.axes = 2;
  }

  integer() {
    this.at += 4;
    return this.view.getUint32(this.at - 4, this.little);
  }

  /** @returns {Position} */
  position() {
    const { at, view, little } = this;
    this.at += 8 * this.axes;
    return [view.getFloat64(at, little), view.getFloat64(at + 8, little)];
  }

  /**
   * @template T
   * @param {() => T} item
   */
  list(item) {
    const items = [];
    for (let left = this.integer(); left > 0; left--) items.push(item());
    return items;
  }

  positions() {
    return this.list(() => this.position()).filter((p) => p.every(Number.isFinite));
  }

  /** Reads a curve that is a section or a ring of another geometry. */
  curve() {
    return this.geometry(emptyShape()).lines.flat();
  }

  /** @param {Shape} shape receives the parts */
  geometry(shape) {
    this.little = this.view.getUint8(this.at++) === 1;
    const flags = this.integer();
    const kind = flags & 0xff;
    this.axes = 2 + (flags & HAS_Z ? 1 : 0) + (flags & HAS_M ? 1 : 0);
    if (flags & HAS_SRID) shape.srid = this.integer();
    if (kind === POINT) shape.points.push(...[this.position()].filter((p) => p.every(Number.isFinite)));
    else if (kind === LINE) shape.lines.push(this.positions());
    else if (kind === ARCS) shape.lines.push(flatten(this.positions()));
    else if (kind === COMPOUND) shape.lines.push(this.list(() => this.curve()).flat());
    else if (kind === POLYGON || kind === TRIANGLE) shape.areas.push(this.list(() => this.positions()));
    else if (kind === CURVED_POLYGON) shape.areas.push(this.list(() => this.curve()));
    else this.list(() => this.geometry(shape));
    return shape;
  }
}

/** @returns {Shape} */
function emptyShape() {
  return { srid: 0, points: [], lines: [], areas: [] };
}

/**
 * @param {string} hex
 * @returns {Shape | null} null if it is malformed, as the value of a user's type of the same name can be
 */
export function readShape(hex) {
  if (!/^0[01][0-9A-F]*$/.test(hex)) return null;
  try {
    return new Reader(hex).geometry(emptyShape());
  } catch (error) {
    if (error instanceof RangeError) return null;
    throw error;
  }
}
