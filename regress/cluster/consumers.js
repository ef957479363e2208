// Usage: node consumers.js CASE PORT...
// Runs one case of consumers.py in the empty database of that name. SKAIDB_NODE
// names the directory whose node_modules has the packages.
'use strict';
const assert = require('assert');
const { randomUUID } = require('crypto');
const { createRequire } = require('module');
const path = require('path');
const { setTimeout: sleep } = require('timers/promises');

const from = createRequire(path.join(process.env.SKAIDB_NODE, 'x.js'));
const { Client } = from('pg');
const replication = from('pg-logical-replication');
const outbox = from('pg-transactional-outbox');

const [name, ...ports] = process.argv.slice(2);
let connections = 0;

// Each connection takes the next gateway.
function address(user = 'postgres') {
  return { host: '127.0.0.1', port: Number(ports[connections++ % ports.length]), database: name, user };
}

async function until(what, condition) {
  for (const end = Date.now() + 40000; !await condition(); await sleep(20)) {
    assert(Date.now() < end, `timed out: ${what}`);
  }
}

function slotIsFree(db) {
  return until('the slot is free', async () =>
    !(await db.query('select from pg_replication_slots where slot_name = $1 and active', [name])).rowCount);
}

// ---- pg-logical-replication ----

async function createSlot(db, plugin) {
  await db.query('create table orders (id int primary key, state text)');
  await db.query('create publication everything for all tables');
  await db.query('select pg_create_logical_replication_slot($1, $2)', [name, plugin]);
}

// Returns pairs of LSN and message, up to the one for which `isLast` holds.
async function receive(plugin, isLast, start) {
  const service = new replication.LogicalReplicationService(address());
  const got = [];
  let failure = null;
  service.on('data', (lsn, message) => got.push([lsn, message]));
  service.on('error', (e) => { failure = e; });
  service.subscribe(plugin, name, start).catch((e) => { failure = e; });
  await until('the last message', () => {
    assert.ifError(failure);
    return got.some(([, message]) => isLast(message));
  });
  await service.stop();
  return got;
}

// Returns the transaction's id as the stream has it.
async function writeHistory(db) {
  await db.query('begin');
  await db.query("insert into orders values (3, 'created')");
  await db.query("insert into orders values (1, 'other')");
  await db.query("update orders set state = 'paid' where id = 3");
  await db.query("select pg_logical_emit_message(true, 'note', 'hello')");
  await db.query('savepoint s; delete from orders; rollback to s');
  await db.query("update orders set id = 2, state = 'cancelled' where id = 3");
  await db.query('delete from orders where id = 2');
  const { rows } = await db.query('select txid_current() % 4294967296 as xid');
  await db.query('commit');
  return Number(rows[0].xid);
}

function pgoutputPlugin() {
  return new replication.PgoutputPlugin({ protoVersion: 1, publicationNames: ['everything'], messages: true });
}

async function pgoutput(db) {
  await createSlot(db, 'pgoutput');
  const xid = await writeHistory(db);
  const got = (await receive(pgoutputPlugin(), (m) => m.tag === 'commit')).map(([, m]) => m);
  assert.strictEqual(got[0].xid >>> 0, xid);
  assert.deepStrictEqual(got.map((m) => [m.tag, m.key?.id, m.new?.id, m.new?.state, m.prefix].join(' ').trim()), [
    'begin', 'relation', 'insert  3 created', 'insert  1 other', 'update  3 paid', 'message    note',
    'update 3 2 cancelled', 'delete 2', 'commit']);
}

async function testDecoding(db) {
  await createSlot(db, 'test_decoding');
  await db.query(`insert into orders values (3, 'created'); update orders set state = 'paid';
    update orders set state = 'cancelled'; delete from orders`);
  const got = await receive(new replication.TestDecodingPlugin({}), (m) => m.action === 'DELETE');
  assert.deepStrictEqual(
    got.filter(([, m]) => m.table).map(([, m]) => [m.action, m.data.find((c) => c.name === 'state')?.value]),
    [['INSERT', 'created'], ['UPDATE', 'paid'], ['UPDATE', 'cancelled'], ['DELETE', undefined]]);
}

async function wal2json(db) {
  await createSlot(db, 'wal2json');
  const xid = await writeHistory(db);
  const plugin = new replication.Wal2JsonPlugin({ includeXids: true, includeLsn: true, addTables: 'public.orders' });
  const [, document] = (await receive(plugin, (m) => m.change.length)).find(([, m]) => m.change.length);
  assert.strictEqual(document.xid, xid);
  assert.deepStrictEqual(document.change.map((c) => [c.kind, c.oldkeys?.keyvalues, c.columnvalues ?? c.content]), [
    ['insert', undefined, [3, 'created']], ['insert', undefined, [1, 'other']], ['update', [3], [3, 'paid']],
    ['message', undefined, 'hello'], ['update', [3], [2, 'cancelled']], ['delete', [2], undefined]]);
}

// The library confirms the LSN of every message, plus one.
async function resumes(db) {
  await createSlot(db, 'pgoutput');
  const seen = new Set();
  for (let id = 0; id < 60;) {
    for (const end = id + 12; id < end; id += 2) {
      await db.query('insert into orders values ($1), ($2)', [id, id + 1]);
    }
    const last = id - 5;
    for (const [, m] of await receive(pgoutputPlugin(), (x) => x.new?.id >= last)) {
      seen.add(m.new?.id);
    }
    for (let i = 0; i <= last; i++) {
      assert(seen.has(i), `row ${i} is missing`);
    }
    await slotIsFree(db);
  }
}

// ---- pg-transactional-outbox ----

const logger = outbox.getDisabledLogger();

// Runs the library's own script. Returns the configuration of a listener.
async function createOutbox(db) {
  const setup = {
    outboxOrInbox: 'outbox', database: name, schema: 'messaging', table: 'outbox', publication: 'outbox',
    replicationSlot: name, listenerRole: `${name}_listener`, handlerRole: `${name}_handler`,
  };
  await db.query(`create role ${setup.listenerRole} login; create role ${setup.handlerRole} login`);
  for (const part of outbox.DatabaseSetupExporter.createReplicationScript(setup).split(/^(?=-- NOTE)/m)) {
    await db.query(part);
  }
  return () => ({
    outboxOrInbox: 'outbox',
    dbListenerConfig: address(setup.listenerRole),
    dbHandlerConfig: address(setup.handlerRole),
    settings: {
      dbSchema: setup.schema, dbTable: setup.table, dbPublication: setup.publication, dbReplicationSlot: name,
      enableMaxAttemptsProtection: true, enablePoisonousMessageProtection: true, restartDelaySlotInUseInMs: 100,
    },
  });
}

// Stores the events of one order in one transaction. Their keys are random.
async function storeOrder(db, config, order) {
  const store = outbox.initializeMessageStorage(config, logger);
  const events = ['created', 'paid', 'packed', 'cancelled'];
  await db.query('begin');
  for (const messageType of events) {
    await store({ id: randomUUID(), aggregateType: 'order', aggregateId: `${order}`, messageType, payload: {} }, db);
  }
  await db.query('commit');
  return events.map((event) => `${order} ${event}`);
}

function allProcessed(db) {
  return until('all messages are processed', async () =>
    !(await db.query('select from messaging.outbox where processed_at is null')).rowCount);
}

async function deliversInOrder(db) {
  const config = await createOutbox(db);
  const [stored, handled] = [[], []];
  const handle = async (m) => { handled.push(`${m.aggregateId} ${m.messageType}`); };
  // Each listener finds a backlog, and then follows new orders.
  for (let order = 0; order < 12;) {
    stored.push(...await storeOrder(db, config(), order++));
    const [stop] = outbox.initializeReplicationMessageListener(config(), { handle }, logger);
    do {
      stored.push(...await storeOrder(db, config(), order++));
    } while (order % 4);
    await allProcessed(db);
    await stop();
    await slotIsFree(db);
  }
  assert.deepStrictEqual(handled, stored);
}

// After an error the listener reconnects, in the middle of a transaction.
async function retries(db) {
  const config = await createOutbox(db);
  const [stored, handled, failed] = [[], [], new Set()];
  const handle = async (m) => {
    if (m.messageType === 'packed' && !failed.has(m.id)) {
      failed.add(m.id);
      throw new Error('the broker is down');
    }
    handled.push(`${m.aggregateId} ${m.messageType}`);
  };
  const [stop] = outbox.initializeReplicationMessageListener(config(), { handle }, logger);
  for (let order = 0; order < 3; order++) {
    stored.push(...await storeOrder(db, config(), order));
  }
  await allProcessed(db);
  await stop();
  assert.deepStrictEqual([handled, failed.size], [stored, 3]);
}

async function main() {
  const cases = {
    pgoutput, test_decoding: testDecoding, wal2json, resumes, outbox: deliversInOrder, outbox_retries: retries,
  };
  const db = new Client(address());
  await db.connect();
  await cases[name](db);
}

main().then(() => process.exit(0), (e) => {
  console.log(e.stack);
  process.exit(1);
});
