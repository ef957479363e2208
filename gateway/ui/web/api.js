// Requests to the admin API of the gateway that served the page. The types
// follow gateway/admin/openapi.json.

/** @typedef {{name: string, superuser: boolean, monitor: boolean, database: string}} User */
/**
 * @typedef {{cpu_us: number, sampled_us?: number, resident_bytes: number, cache_size_bytes: number,
 *   cache_used_bytes: number, cache_requests: number, cache_misses: number, read_us: number,
 *   flushes: number, flush_us: number}} Resources
 */
/**
 * @typedef {object} Member
 * @property {number} id
 * @property {string} alias
 * @property {string} address
 * @property {string | null} zone
 * @property {number} level
 * @property {'up' | 'down' | 'joining' | 'leaving' | 'witness'} state
 * @property {number} groups
 * @property {number | null} leading
 * @property {number | null} lag_seconds
 * @property {number | null} bytes
 * @property {number | null} last_heard_ms
 * @property {string | null} problem
 * @property {number} moves
 * @property {{total_bytes: number, free_bytes: number, writable: boolean} | null} disk
 * @property {Resources | null} resources
 */
/**
 * @typedef {object} Cluster
 * @property {string} cluster
 * @property {number} replication_factor
 * @property {number} slots
 * @property {number} level
 * @property {{version: string, ready: boolean, draining: boolean, sessions: number}} gateway
 * @property {User} user
 * @property {Member[]} members
 * @property {{code: string, message: string, hint: string}[]} warnings
 */
/** @typedef {{database: string, schema: string, name: string}} TableName */
/**
 * @typedef {object} TableFacts
 * @property {string} kind
 * @property {string | null} distribute_by
 * @property {string | null} series_key
 * @property {string | null} retention
 * @property {'cluster' | 'replication' | 'nodes'} placement
 * @property {number} replication
 * @property {string[] | null} nodes
 * @property {string[] | null} zones
 * @property {string | null} leader_zone
 * @property {number} copies
 * @property {number} rows
 * @property {number} bytes
 * @property {{name: string, method: string, state: 'public' | 'building' | 'failed'}[]} indexes
 * @property {{id: number, share: number, target_share: number}[]} replicas
 * @property {boolean} transition
 * @property {number} copies_missing
 * @property {string[]} missing
 * @property {'zone' | 'node' | 'nothing'} survives
 * @property {'zone' | 'node' | 'nothing'} intended
 */
/** @typedef {TableName & TableFacts} Table */
/**
 * @typedef {TableName & {slots: number, slots_done: number, progress: number,
 *   waits_for: string | null, eta_seconds: number | null}} Transition
 */
/**
 * @typedef {{kind: 'backup' | 'archive' | 'schedule' | 'standby',
 *   state: 'running' | 'completed' | 'failed' | 'archiving' | 'retrying' |
 * 'partial' | 'standby' | 'stopped' | 'waiting' | 'unreachable' | 'applying' |
 * 'paused' | 'promoting' | 'demoting' | 'displaced' | 'rejoining', gateway:
 * string, directory: string, started: string, as_of: string | null, rows:
 * number, bytes: number, progress: number | null, error: string | null,
 * schedule: string | null, due: string | null}} Backup
 */
/**
 * @typedef {{kind: 'subscription' | 'slot', name: string, database: string,
 *   state: 'startup' | 'copying' | 'catchup' | 'streaming' | 'failed' | 'lost'
 * | 'disabled' | 'inactive', gateway: string | null, transactions: number,
 * rows: number, tables: number | null, tables_copied: number | null,
 * lag_seconds: number | null, error: string | null}} Stream
 */
/**
 * @typedef {TableName & {index: string | null, shard: number, start_key: string
 * | null, end_key: string | null, bytes: number | null, load: number | null,
 * nodes: string[], moving_to: number | null, sharding: string}} Shard
 */
/**
 * @typedef {{load: number, tables: (TableName & {load: number, shards:
 * number})[], shards: (Shard & {leader: number | null})[]}} Load
 */
/**
 * @typedef {{id: number, time: string, restore_to: string, category: string,
 * command: string, objects: string | null, statement: string | null, user:
 * string | null, role: string | null, database: string | null, client: string |
 * null, application_name: string | null}} LoggedEvent
 */
/**
 * @typedef {{name: string, value: string, default: string, source: string,
 * description: string}} Setting
 */
/**
 * @typedef {{severity: string, message: string, detail?: string, hint?:
 * string}} Notice
 */
/**
 * @typedef {{error?: string, sqlstate?: string, detail?: string, hint?: string,
 * context?: string, position?: number, outcome?: 'unknown', notices?:
 * Notice[]}} Problem
 */
/**
 * @typedef {{columns?: string[], types?: string[], rows?: (string | null)[][],
 * command?: string}} Result
 */
/** @typedef {Result & Problem & {more?: Result[]}} QueryAnswer */
/**
 * @typedef {{result?: Record<string, unknown>, notices?: Notice[]}}
 * ActionAnswer
 */
/** @typedef {Record<string, string | null>} Row */
/**
 * @typedef {{cluster: Cluster, load: Load, tables: {tables: Table[], notices?:
 * Notice[]}, transitions: {transitions: Transition[]}, shards: {shards:
 * Shard[]}, backups: {backups: Backup[]}, replication: {streams: Stream[]},
 * events: {events: LoggedEvent[]}, config: {settings: Setting[]}}} Pages
 */

const CREDENTIALS = 'skaidb.credentials';

/** The gateway answered with an error. Any other Error means that it did not answer. */
export class ApiError extends Error {
  /**
   * @param {number} status of the HTTP response
   * @param {Problem} problem
   */
  constructor(status, problem) {
    super(problem.error ?? `The server answered with HTTP status ${status}`);
    this.status = status;
    this.problem = problem;
  }
}

/** Receives the event "refused" when the gateway rejects the credentials. */
export const events = new EventTarget();

/**
 * Keeps the credentials until the browser tab closes or forgetSession() runs.
 * @param {string} role
 * @param {string} password or a token
 */
export function setCredentials(role, password) {
  const utf8 = new TextEncoder().encode(`${role}:${password}`);
  sessionStorage.setItem(CREDENTIALS, btoa(String.fromCharCode(...utf8)));
}

export function hasCredentials() {
  return sessionStorage.getItem(CREDENTIALS) !== null;
}

/** Drops the credentials and the console's history. */
export function forgetSession() {
  sessionStorage.clear();
}

/**
 * Sends a GET request, or a POST request if there is a body.
 * @param {string} route without the leading slash
 * @param {AbortSignal | null} signal
 * @param {object} [body]
 * @returns {Promise<Response>} a successful response
 */
export async function request(route, signal, body) {
  const response = await fetch(`../${route}`, {
    method: body ? 'POST' : 'GET',
    body: body ? JSON.stringify(body) : null,
    headers: {
      Authorization: `Basic ${sessionStorage.getItem(CREDENTIALS) ?? ''}`,
      // Keeps the browser's own password prompt closed.
      'X-Requested-With': 'skaidb-ui',
      ...(body && { 'Content-Type': 'application/json' }),
    },
    cache: 'no-store',
    signal,
  });
  if (response.ok) return response;
  if (response.status === 401) events.dispatchEvent(new Event('refused'));
  /** @type {Problem | null} */
  const problem = await response.json().catch(() => null);
  // A load balancer may give up on a request that the gateway still runs.
  const unknown = body !== undefined && response.status >= 500;
  throw new ApiError(response.status, problem ?? (unknown ? { outcome: 'unknown' } : {}));
}

/**
 * @template {keyof Pages} R
 * @param {R} route
 * @param {AbortSignal | null} signal
 * @returns {Promise<Pages[R]>}
 */
export async function get(route, signal) {
  return (await request(route, signal)).json();
}

/**
 * @param {'repair' | 'reclaim' | 'add-node' | 'remove-node' | 'drain' | 'cancel'} action
 * @param {object} body
 * @returns {Promise<ActionAnswer>}
 */
export async function administer(action, body) {
  return (await request(`admin/${action}`, null, body)).json();
}

/**
 * Runs one of the UI's own queries, and returns its few rows by column name.
 * The session is internal, so the owner of the database cannot change what the query means.
 * @param {string} sql
 * @param {AbortSignal} signal
 * @param {{db?: string, params?: string[]}} options
 * @returns {Promise<Row[]>}
 */
export async function select(sql, signal, options = {}) {
  const response = await request('query', signal, { sql, format: 'text', ...options, internal: true });
  /** @type {QueryAnswer} */
  const answer = await response.json();
  if (answer.error !== undefined) throw new ApiError(response.status, answer);
  const { columns = [], rows = [] } = answer;
  return rows.map((row) => Object.fromEntries(columns.map((name, i) => [name, row[i] ?? null])));
}

/**
 * The value of a numeric column; null for NULL.
 * @param {string | null | undefined} text
 */
export function number(text) {
  return typeof text === 'string' ? Number(text) : null;
}
