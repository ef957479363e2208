// Formats numbers for display. A missing value becomes a dash.

export const NONE = '–';

/** @typedef {number | null | undefined} Quantity */

const whole = new Intl.NumberFormat('en-US');
const rounded = new Intl.NumberFormat('en-US', { maximumSignificantDigits: 3 });
const compact = new Intl.NumberFormat('en-US',
  { maximumSignificantDigits: 3, notation: 'compact' });

/** @param {Quantity} n */
export function count(n) {
  return typeof n === 'number' ? whole.format(n) : NONE;
}

/**
 * Three significant digits, such as 0.25 or 12.5K.
 * @param {Quantity} n
 */
export function short(n) {
  return typeof n === 'number' ? compact.format(n) : NONE;
}

/** @param {Quantity} share 1 is 100 % */
export function percent(share) {
  // Only the whole is shown as 100 %.
  return typeof share === 'number' ? `${whole.format(Math.floor(share * 1000 + 1e-6) / 10)} %` : NONE;
}

/**
 * @param {number} n
 * @param {string} one
 * @param {string} many
 */
export function plural(n, one, many = `${one}s`) {
  return `${count(n)} ${n === 1 ? one : many}`;
}

/**
 * Uses the units of pg_size_pretty: 1 kB is 1,024 bytes.
 * @param {Quantity} n
 */
export function bytes(n) {
  if (typeof n !== 'number') return NONE;
  const units = ['B', 'kB', 'MB', 'GB', 'TB', 'PB'];
  let unit = 0;
  while (n >= 1000 * 1024 ** unit && unit < units.length - 1) unit++;
  return `${rounded.format(n / 1024 ** unit)} ${units[unit]}`;
}

/** @param {Quantity} seconds */
export function duration(seconds) {
  if (typeof seconds !== 'number') return NONE;
  if (seconds <= 0) return '0 ms';
  if (seconds < 1) return `${rounded.format(seconds * 1000)} ms`;
  if (seconds < 60) return `${rounded.format(seconds)} s`;
  const minutes = Math.floor(seconds / 60);
  if (minutes < 60) return `${minutes} min ${Math.floor(seconds % 60)} s`;
  const hours = Math.floor(minutes / 60);
  if (hours < 48) return `${hours} h ${minutes % 60} min`;
  return `${Math.floor(hours / 24)} d ${hours % 24} h`;
}

/**
 * The local time of day.
 * @param {number} milliseconds since 1970
 */
export function clock(milliseconds) {
  return new Date(milliseconds).toLocaleTimeString('en-GB');
}

/**
 * Starts a message of the server with a capital letter.
 * @param {string} message
 */
export function sentence(message) {
  return message.charAt(0).toUpperCase() + message.slice(1);
}

/**
 * Cuts a long text and marks the cut.
 * @param {string} text
 * @param {number} limit
 */
export function clip(text, limit) {
  return text.length > limit ? `${text.slice(0, limit)}…` : text;
}
