#!/usr/bin/env bash
# pg_dump and pg_restore: a dump restores to an equal database.
set -uo pipefail
here=$(cd "$(dirname "$0")" && pwd)
. "$here/../lib/claims.sh"
dir=$(mktemp -d)
trap 'rm -rf "$dir"' EXIT
export PGOPTIONS='-c client_min_messages=error'

q() { # DATABASE ARGS...
	psql -X -A -t -q -v ON_ERROR_STOP=1 -d "$@" 2>&1
}

fresh() { # DATABASE
	q postgres -c "drop database if exists $1" -c "create database $1"
}

# A plain dump with sorted lines: the order of rows depends on their placement,
# and the \restrict lines have a random key.
contents() { # DATABASE
	pg_dump -d "$1" 2>&1 | grep -v '^\\\(un\)\?restrict' | sort
}

source_is_ready() {
	[[ -s $dir/expected ]] && return
	same "$(fresh dump_from && q dump_from -f "$here/dump.sql")" ''
	contents dump_from >"$dir/expected"
	same "$(grep -c '^COPY ' "$dir/expected")" 6
}

is_restored() { # DATABASE
	same "$(contents "$1" | diff "$dir/expected" -)" ''
}

claim_pg_dumpall_15_refuses_a_membership_that_it_would_widen() {
	local option
	same "$(q postgres -c 'create role dump_group; create role dump_member')" ''
	for option in set inherit; do
		q postgres -c "grant dump_group to dump_member with $option false"
		holds "$(pg_dumpall -r 2>&1 >/dev/null)" '*that a dump of version 15 would lose*'
		q postgres -c "grant dump_group to dump_member with $option true"
	done
	same "$(pg_dumpall -r | grep -c '^GRANT dump_group')" 1
	same "$(q postgres -c 'drop role dump_group, dump_member')" ''
}

claim_a_plain_dump_restores_in_one_transaction() {
	source_is_ready
	pg_dump -d dump_from -f "$dir/plain.sql"
	same "$(fresh dump_to && q dump_to -1 -f "$dir/plain.sql" -o /dev/null)" ''
	is_restored dump_to
	same "$(q dump_to -c "insert into shop.customer (name) values ('next') returning id" \
		-c 'select * from shop.spending order by 1')" "3
Ann|7.50"
}

claim_an_archive_restores_over_existing_objects() {
	source_is_ready
	pg_dump -d dump_from -Fc -f "$dir/archive"
	same "$(fresh dump_to && pg_restore -e -d dump_to "$dir/archive" 2>&1)" ''
	same "$(pg_restore -e --clean -d dump_to "$dir/archive" 2>&1)" ''
	is_restored dump_to
}

claim_routines_triggers_partitions_and_policies_survive_a_dump() {
	same "$(fresh dump_code && q dump_code -f "$here/dump_routines.sql")" ''
	pg_dump -d dump_code -f "$dir/code.sql"
	same "$(fresh dump_to && q dump_to -1 -f "$dir/code.sql" -o /dev/null)" ''
	same "$(contents dump_to | diff <(contents dump_code) -)" ''
	same "$(q dump_to -c "insert into app.event (id, at) values (3, '2025-01-01')" \
		-c 'select app.product(id) from app.event_2025' -c 'table app.total' \
		-c 'select count(*) from app.audit' -c 'select * from app.notes(2)' \
		-c 'select polname from pg_policy' | xargs)" '3 2 3 2|b own'
}

claim_placement_and_open_tables_survive_a_dump() {
	[[ -n ${CLIENTS_ORACLE:-} ]] && return
	local show=(-c "select relname, reloptions from pg_class
		where reloptions is not null order by 1"
		-c "select indexdef from pg_indexes where schemaname = 'public' order by 1"
		-c 'describe event' -c 'describe unused' -c 'table event')
	same "$(fresh dump_placed && q dump_placed <<-'S'
		create table line (tenant varchar(9), "n */ o" int, v int, primary key (tenant, "n */ o"))
		  with (replication = 1, distribute_by = tenant, witness = false, fillfactor = 50);
		create global index on line (v);
		create table event (constraint "the key" primary key (id));
		create table unused (primary key ("a, b", c));
		create materialized view total with (replication = 1, witness = false) as
		  select sum(v) from line;
		insert into line values ('t', 1, 2);
		insert into event (id, what) values (1, 'login');
	S
	)" ''
	pg_dump -d dump_placed -f "$dir/placed.sql"
	same "$(grep 'WITH (' "$dir/placed.sql")" "WITH (fillfactor='50');"
	same "$(fresh dump_to && q dump_to -f "$dir/placed.sql" -o /dev/null)" ''
	same "$(q dump_to "${show[@]}")" "$(q dump_placed "${show[@]}")"
	same "$(q dump_to -c "insert into event (id, new) values (2, true) returning new")" t
}

claim_a_setting_gives_the_same_dump_under_another_name() {
	[[ -n ${CLIENTS_ORACLE:-} ]] && return
	same "$(fresh dump_placed && q dump_placed -c 'create table event (primary key (id))
		with (witness = false)' -c 'insert into event (id, size) values (1, 1.5)')" ''
	local renamed
	renamed=$(PGAPPNAME=nightly contents dump_placed)
	same "$(grep -c '^WITH (witness' <<<"$renamed")" 1
	same "$(PGOPTIONS='-c skaidb.dump_mode=off' contents dump_placed)" "$renamed"
	same "$(PGAPPNAME=nightly PGOPTIONS='-c skaidb.dump_mode=on' contents dump_placed)" \
		"$(contents dump_placed)"
}

claim_a_dump_with_all_identifiers_quoted_restores() {
	source_is_ready
	pg_dump -d dump_from --quote-all-identifiers -f "$dir/quoted.sql"
	same "$(fresh dump_to && q dump_to -1 -f "$dir/quoted.sql" -o /dev/null)" ''
	is_restored dump_to
}

claim_an_invalid_object_fails_a_dump_or_on_request_gets_a_placeholder() {
	[[ -n ${CLIENTS_ORACLE:-} ]] && return
	same "$(fresh dump_placed && q dump_placed <<-'S'
		create table event (primary key (id));
		insert into event (id, size) values (1, 2);
		create view doubled as select id, size * 2 as twice from event;
		create view above as select twice from doubled;
		create function total() returns numeric begin atomic select sum(size) from event; end;
		create table note (id int);
		create policy small on note using (id < (select max(size * 2) from event));
		insert into event (id, size) values (2, 'large');
	S
	)" ''
	local only
	for only in --table=doubled --table=note '--exclude-table=*'; do
		same "$(PGAPPNAME=nightly pg_dump -d dump_placed "$only" 2>&1 >/dev/null |
			grep -c 'error:.*no longer valid')" 1
	done
	same "$(pg_dump -d dump_placed -t event 2>&1 >/dev/null)" ''
	same "$(psql -X -d dump_placed -c '\d+ doubled' 2>&1 | grep -c 'View definition')" 1
	PGOPTIONS='-c skaidb.compatibility_level=11' pg_dump -v -d dump_placed \
		-f "$dir/invalid.sql" 2>"$dir/warnings"
	same "$(grep -c 'no longer valid' "$dir/warnings")" 4
	same "$(fresh dump_to && q dump_to -1 -f "$dir/invalid.sql" -o /dev/null)" ''
	same "$(q dump_to -c 'table doubled' | grep -c 'ERROR.*size \* 2 as twice')" 1
	same "$(q dump_to -c 'select total()' | grep -c ERROR)" 1
	same "$(q dump_to -c 'create or replace view doubled as select id, id * 2 as twice from event' \
		-c 'select sum(twice) from doubled')" 6
}

claim_a_dump_under_version_15_does_not_omit_maintain() {
	[[ -n ${CLIENTS_ORACLE:-} ]] && return
	same "$(fresh dump_placed && q dump_placed <<-'S'
		alter database dump_placed set skaidb.postgres_version = 15;
		create table kept (id int);
		create table plain (id int);
		grant all on plain to public;
		grant maintain on kept to public;
	S
	)" ''
	local lost='error:.*grant of MAINTAIN' option
	same "$(pg_dump -d dump_placed 2>&1 >/dev/null | grep -c "$lost")" 1
	for option in --no-privileges --data-only --table=plain; do
		same "$(pg_dump -d dump_placed "$option" 2>&1 >/dev/null)" ''
	done
	same "$(PGOPTIONS='-c skaidb.compatibility_level=11' pg_dump -d dump_placed 2>&1 >/dev/null)" ''
	same "$(q dump_placed -c '\dp kept' | grep -c MAINTAIN)" 0
	q dump_placed -c 'drop table kept' -c 'alter default privileges grant maintain on tables to public'
	same "$(pg_dump -d dump_placed 2>&1 >/dev/null | grep -c "$lost")" 1
}

claim_roles_are_dumped_with_their_passwords() {
	q postgres -c 'drop role if exists dump_role' \
		-c "create role dump_role login createdb password 'secret'"
	pg_dumpall -g | grep 'dump_role\|^ALTER ROLE postgres' >"$dir/roles.sql"
	same "$(grep -c 'dump_role.*SCRAM-SHA-256' "$dir/roles.sql")" 1
	same "$(q postgres -c 'drop role dump_role' -f "$dir/roles.sql")" ''
	same "$(pg_dumpall -g | grep dump_role)" "$(grep dump_role "$dir/roles.sql")"
	q postgres -c 'drop role dump_role'
}

claim_vacuumdb_passes_over_the_system_tables() {
	same "$(fresh dump_to && vacuumdb -q -z dump_to 2>&1)" ''
}

claims_main "${1:-}"
