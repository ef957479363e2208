// Repeats a request. The next one starts only after the previous one has ended,
// and none starts while the page is hidden.

const TIMEOUT_MS = 15000;
const SHORTEST_PAUSE_MS = 200;
const PAUSE_AFTER_ERROR_MS = 2000;

/**
 * The latest answer. After a failure, `value` keeps the last good one.
 * @template T
 * @typedef {{value?: T, error?: Error}} Latest
 */

/**
 * Resolves after the delay, as soon as the page is visible.
 * @param {number} milliseconds
 */
async function pause(milliseconds) {
  await new Promise((resolve) => { setTimeout(resolve, milliseconds); });
  while (document.hidden) {
    await new Promise((resolve) => {
      document.addEventListener('visibilitychange', resolve, { once: true });
    });
  }
}

/**
 * Calls `load` once a period until `signal` aborts, and `changed` after each call.
 * @template T
 * @param {AbortSignal} signal
 * @param {number} period in milliseconds
 * @param {(signal: AbortSignal) => Promise<T>} load
 * @param {() => void} changed
 * @returns {Latest<T>} updated in place
 */
export function poll(signal, period, load, changed) {
  /** @type {Latest<T>} */
  const latest = {};
  const repeat = async () => {
    while (!signal.aborted) {
      const started = performance.now();
      try {
        latest.value = await load(AbortSignal.any([signal, AbortSignal.timeout(TIMEOUT_MS)]));
        delete latest.error;
      } catch (error) {
        latest.error = error instanceof Error ? error : new Error(String(error));
      }
      if (signal.aborted) return;
      changed();
      const shortest = latest.error ? PAUSE_AFTER_ERROR_MS : SHORTEST_PAUSE_MS;
      await pause(Math.max(shortest, period - (performance.now() - started)));
    }
  };
  // The caller has stored the result before `changed` can run.
  queueMicrotask(repeat);
  return latest;
}
