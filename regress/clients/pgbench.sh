#!/usr/bin/env bash
# pgbench: fills its tables as it always does, and runs against them.
set -uo pipefail
here=$(cd "$(dirname "$0")" && pwd)
. "$here/../lib/claims.sh"

q() {
	psql -X -A -t -q -v ON_ERROR_STOP=1 -c "$1" 2>&1
}

# What a run has done is in the balances and in the history, all of it.
runs() { # OPTIONS...
	local out done_
	out=$(pgbench --random-seed=1 -T 2 -c 4 "$@" 2>&1) || { echo "$out" && exit 1; }
	done_=$(sed -n 's/.*actually processed: \([0-9]*\).*/\1/p' <<<"$out")
	[[ $done_ -gt 0 ]] || { echo "$out" && exit 1; }
	same "$(q "select count(*) from pgbench_history")" "$done_"
	same "$(q "select (select sum(abalance) from pgbench_accounts) = s,
		(select sum(tbalance) from pgbench_tellers) = s,
		(select sum(bbalance) from pgbench_branches) = s
		from (select sum(delta) as s from pgbench_history) h")" "t|t|t"
}

claim_pgbench_fills_its_tables_and_runs() {
	pgbench -i -q || exit 1
	same "$(q 'select count(*), min(aid), max(aid) from pgbench_accounts')" \
		'100000|1|100000'
	holds "$(q 'insert into pgbench_accounts values (77)')" \
		'*duplicate key*"pgbench_accounts_pkey"*'
	runs
}

claim_pgbench_fills_them_by_the_server_with_foreign_keys() {
	pgbench -i -q -I dtGvpf || exit 1
	same "$(q 'select count(*), min(aid), max(aid) from pgbench_accounts')" \
		'100000|1|100000'
	holds "$(q 'insert into pgbench_accounts values (0, 77)')" \
		'*violates foreign key*"pgbench_accounts_bid_fkey"*'
	runs -M prepared
}

# Of fifty that want one row, each gets it in the end, and nobody an error.
claim_a_row_that_all_change_is_changed_by_each() {
	local script=$TEST_TMP/counter.sql
	q 'drop table if exists hot'
	q 'create table hot (id int primary key, n int)'
	q 'insert into hot values (1, 0)'
	echo 'update hot set n = n + 1 where id = 1;' >"$script"
	holds "$(pgbench -n -c 50 -t 40 -f "$script" 2>&1)" \
		'*actually processed: 2000/2000*failed transactions: 0 *'
	same "$(q 'select n from hot')" 2000
}

claims_main "$@"
