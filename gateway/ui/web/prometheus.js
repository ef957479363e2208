// Parses Prometheus's text format, and computes rates and percentiles from two
// scrapes.

/** @typedef {Record<string, string>} Labels */
/** @typedef {{labels: Labels, value: number}} Sample */
/** @typedef {{time: number, samples: Map<string, Sample[]>}} Scrape */

/**
 * @param {string} text
 * @param {number} time of the scrape, in milliseconds
 * @param {string[]} names of the samples to keep
 * @returns {Scrape}
 */
export function parse(text, time, names) {
  /** @type {Map<string, Sample[]>} */
  const samples = new Map(names.map((name) => [name, []]));
  for (const [, name = '', list = '', value] of text.matchAll(/^([\w:]+)(?:\{(.*)\})? (\S+)/gm)) {
    const pairs = [...list.matchAll(/(\w+)="((?:[^"\\]|\\.)*)"/g)];
    const labels = Object.fromEntries(pairs.map(([, key, label]) => [key, label]));
    samples.get(name)?.push({ labels, value: Number(value) });
  }
  return { time, samples };
}

/**
 * @param {Scrape} scrape
 * @param {string} name
 * @param {Labels} labels that a sample must have
 */
function select(scrape, name, labels) {
  return (scrape.samples.get(name) ?? []).filter((sample) =>
    Object.entries(labels).every(([key, value]) => sample.labels[key] === value));
}

/**
 * @param {Scrape} scrape
 * @param {string} name
 * @param {Labels} labels
 */
export function sum(scrape, name, labels = {}) {
  return select(scrape, name, labels).reduce((total, sample) => total + sample.value, 0);
}

/**
 * The values that one label takes.
 * @param {Scrape} scrape
 * @param {string} name
 * @param {string} label
 */
export function labelValues(scrape, name, label) {
  return [...new Set(select(scrape, name, {}).flatMap((sample) => sample.labels[label] ?? []))];
}

/**
 * A counter's increase per second; null if the process restarted in between.
 * @param {Scrape} before
 * @param {Scrape} after
 * @param {string} name
 * @param {Labels} labels
 */
export function rate(before, after, name, labels = {}) {
  const increase = sum(after, name, labels) - sum(before, name, labels);
  return increase < 0 ? null : increase * 1000 / (after.time - before.time);
}

/**
 * Estimates a quantile of the observations between two scrapes, by linear
 * interpolation within a bucket. Returns null if there were none.
 * @param {Scrape} before
 * @param {Scrape} after
 * @param {string} name of the histogram's buckets
 * @param {number} fraction from 0 to 1
 * @param {Labels} labels
 */
export function quantile(before, after, name, fraction, labels = {}) {
  /** @type {Map<number, number>} */
  const counts = new Map();
  for (const [scrape, sign] of /** @type {const} */ ([[after, 1], [before, -1]])) {
    for (const { labels: { le }, value } of select(scrape, name, labels)) {
      const bound = le === '+Inf' ? Infinity : Number(le);
      counts.set(bound, (counts.get(bound) ?? 0) + sign * value);
    }
  }
  const rank = fraction * (counts.get(Infinity) ?? 0);
  if (rank <= 0) return null;
  let lower = 0;
  let below = 0;
  for (const [bound, total] of [...counts].sort(([a], [b]) => a - b)) {
    if (total >= rank && bound < Infinity) {
      return lower + (bound - lower) * (rank - below) / (total - below);
    }
    if (bound < Infinity) [lower, below] = [bound, total];
  }
  return lower;
}
