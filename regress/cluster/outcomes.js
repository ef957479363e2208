// Runs transactions for outcomes.py by way of node-postgres: each line of input is
// one, its form and its statements parted by tabs. Says for each its id, how far it came, and
// the error. Arguments: the ports of the gateways.
'use strict';
const { createRequire } = require('module');
const path = require('path');
const readline = require('readline');
const from = createRequire(path.join(process.env.SKAIDB_NODE, 'x.js'));
const { Client } = from('pg');

const ports = process.argv.slice(2);
let turn = 0;
let client = null;

async function connect() {
	const c = new Client({
		host: '127.0.0.1', port: +ports[turn++ % ports.length],
		user: 'postgres', database: 'postgres',
		connectionTimeoutMillis: 5000,
	});
	// Told with the query that it ends.
	c.on('error', () => { client = null; });
	await c.connect();
	return c;
}

async function run([form, ...statements], now) {
	client = client || await connect();
	const c = client;
	now.step = 'begin';
	await c.query(form === 'atomic' ? 'begin atomic' : 'begin');
	now.id = (await c.query('select skaidb.txn_id() as id')).rows[0].id;
	now.step = 'run';
	for (const sql of statements)
		await c.query(sql);
	now.step = 'commit';
	await c.query('commit');
	now.step = 'done';
}

async function main() {
	for await (const line of readline.createInterface({ input: process.stdin })) {
		const now = { id: '-', step: 'connect', code: '-' };
		try {
			await run(line.split('\t'), now);
		} catch (e) {
			// Node's own codes say that the connection is gone.
			now.code = /^[0-9A-Z]{5}$/.test(e.code) ? e.code : 'null';
			if (client)
				client.end().catch(() => {});
			client = null;
		}
		console.log(now.id, now.step, now.code);
	}
	process.exit(0);
}

main();
