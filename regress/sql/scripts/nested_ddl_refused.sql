-- skaidb: a function cannot change the table for which a schema change calls it
\set VERBOSITY sqlstate
\pset format unaligned
set client_min_messages = warning;
create function run() returns int language plpgsql as $$
    begin execute current_setting('test.command'); return 1; end $$;
create function same(int) returns int immutable language plpgsql as 'begin return $1 * run(); end';
set test.command = 'select';
create domain amount as int;
create table t (a int, b amount, c int);
create index plain on t (c);
create index computed on t (same(a));
insert into t values (1, 2, 3);
create table parent (like t) partition by list (same(a));

-- Returns the SQLSTATE of each statement with each command.
create function outcomes(statements text[], commands text[]) returns table (statement text, states text)
language plpgsql as $$
declare command text;
begin
    foreach statement in array statements loop
        states := '';
        foreach command in array commands loop
            begin
                perform set_config('test.command', command, true);
                execute statement;
                raise sqlstate 'OKAY0';
            exception when others then
                states := concat(states, ' ', sqlstate);
            end;
        end loop;
        return next;
    end loop;
end $$;
select * from outcomes(array['reindex table t', 'create index on t (same(c))', 'alter table t alter c type bigint using run()',
    'alter table t add d int default run()', 'alter table t add d int default same(1)',
    'alter table t add d int generated always as (same(a)) stored', 'alter table t add check (same(a) > 0)',
    'alter domain amount add check (same(value) > 0)', 'alter table parent attach partition t for values in (1)'],
    array['drop index if exists plain', 'drop table if exists t', 'truncate t', 'alter table t drop if exists b',
    'drop domain if exists amount cascade', 'create index if not exists other on t (b)',
    'alter index if exists plain rename to other', 'create temp table if not exists harmless ()']) order by statement collate "C";

-- Outside a block too.
set test.command = 'drop index if exists plain';
reindex table concurrently t;
vacuum full t;
alter table t alter c type bigint using run();
alter table t add check (same(a) > 0);
create temp table own (a int);
insert into own values (1);
set test.command = 'drop table if exists own';
create index on own (same(a));
alter table own add b int default same(1);
set test.command = 'drop table if exists parent';
create table part partition of parent for values in (run());

-- Other objects may change, unless that outdates each try of the statement.
set test.command = 'create table if not exists beside (); drop table beside';
reindex table t;
alter table t add d int default same(4);
create table part partition of parent for values in (run());
set test.command = 'create table if not exists beside ()';
alter table t add d int default same(4);
drop table beside;
create table part partition of parent for values in (run());
table t;
select indexname from pg_indexes where tablename = 't' order by 1;

-- The new table would lack a write to the old one, and break a new view of the old column.
create table other (n int);
set test.command = 'delete from t';
vacuum full t;
drop index computed;
select * from outcomes(array['create index on t (same(c))', 'alter table t alter c type text using run()'],
    array['insert into t values (7, 7, 7, 7)', 'update t set b = 5',
    'delete from t', 'delete from t where a = 77', 'insert into other values (1)',
    'create or replace view of_b as select b from t', 'create or replace view of_c as select c from t'])
    order by statement collate "C";
set test.command = 'update t set b = 5';
set skaidb.statement_atomicity = off;
alter table t alter c type text using run();
reset skaidb.statement_atomicity;
set test.command = 'delete from own';
create index on own (same(a));
table t;
table own;
