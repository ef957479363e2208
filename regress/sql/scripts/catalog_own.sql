-- skaidb: what pg_catalog shows of open tables, placement and hidden objects.
create table events (primary key (id));
insert into events (id, kind, weight) values (1, 'a', 1.5);
insert into events (id, seen) values (2, true);
select attnum, attname, atttypid::regtype from pg_attribute
where attrelid = 'events'::regclass and attnum > 0 order by 1;

create table placed (a int, b int, primary key (a, b)) with (distribute_by = 'a', replication = 1, witness = false);
select reloptions from pg_class where oid = 'placed'::regclass;

-- Neither the key of a table without one nor the index of a foreign key appears.
create table parent (id int primary key);
create table child (p int references parent, u int unique);
select relname, relkind, relnatts from pg_class where relname like 'child%' order by 1;
select count(*) from pg_index where indrelid = 'child'::regclass;
select attnum, attname from pg_attribute where attrelid = 'child'::regclass and attnum > 0 order by 1;

select cmin from child;
select cmax from child;
select xmin, tableoid::regclass from events where id = 1;
delete from pg_class;

explain (costs off) select attname from pg_class c join pg_attribute on attrelid = c.oid where relname = 'child';

-- Only a system view that is written in SQL has a definition.
select pg_get_viewdef('pg_locks') is null, pg_get_viewdef('pg_views') ~ 'SELECT';

-- These invalid values give a warning, where PostgreSQL gives an error.
create aggregate top(int) (sfunc = int4larger, stype = int, sortop = >>>);
create aggregate tally(*) (sfunc = abs, stype = int, initcond = 0, sortop = >);
select aggsortop from pg_aggregate where aggfnoid in ('top'::regproc, 'tally'::regproc) order by 1;
set plpgsql.variable_conflict = use_column;
set plpgsql.variable_conflict = either;
set plpgsql.extra_errors = 'too_many_rows, shadowed_variables';
set plpgsql.extra_warnings = 'too_many_rows, typo';
set plpgsql.print_strict_params = 2;
set plpgsql.check_asserts = maybe;
do $$ begin assert false; end $$;
