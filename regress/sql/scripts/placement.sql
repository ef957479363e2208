-- skaidb: where a row lies
create table whole (id int primary key, v text) with (sharding = 'hash');
create table part (tenant text, id int, primary key (tenant, id)) with (distribute_by = (tenant));
create table other (tenant text primary key) with (distribute_by = (tenant));
create table plain (v text);
-- rows with the same distribution columns lie in one group, in all tables
select (skaidb.placement_of('part', 't1')::jsonb) = (skaidb.placement_of('part', 't1', 5)::jsonb) as same_partition,
  (skaidb.placement_of('part', 't1')::jsonb) = (skaidb.placement_of('other', 't1')::jsonb) as same_in_other_tables;
select pg_typeof(skaidb.placement_of('whole', 1));
select skaidb.placement_of('whole', 1)::jsonb ? 'slot' as slot, skaidb.placement_of('whole', 1)::jsonb ? 'members' as members;
select count(distinct skaidb.placement_of('whole', g)::text) > 50 as spread from generate_series(1, 500) g;
select (skaidb.placement_of('whole', '7')::jsonb) = (skaidb.placement_of('whole', 7)::jsonb) as a_literal_is_typed;
select skaidb.placement_of('whole', null);
-- the group is in skaidb.groups
select count(*) from skaidb.groups g
  where g.placement = (skaidb.placement_of('whole', 1)::jsonb ->> 'placement')::bigint
    and g.slot = (skaidb.placement_of('whole', 1)::jsonb ->> 'slot')::bigint;
select skaidb.placement_of('whole');
select skaidb.placement_of('whole', 1, 2);
select skaidb.placement_of('part');
select skaidb.placement_of('whole', 1.5);
select skaidb.placement_of('whole', 'x');
select skaidb.placement_of('plain', 'x');
select skaidb.placement_of('nope', 1);
select placement_of('whole', 1);
select skaidb.nope(1);

-- distribute_by: a list of names, or a text with them
create table pair (a int, b int, c int, primary key (a, b, c)) with (distribute_by = 'a,b');
create table list (a int, b int, c int, primary key (a, b, c)) with (distribute_by = (a, b));
select (skaidb.placement_of('pair', 1, 2)::jsonb) = (skaidb.placement_of('list', 1, 2, 3)::jsonb) as same_columns;
create table wrong (a int, b int, c int, primary key (a, b, c)) with (distribute_by = 'b');
create table wrong (a int, b int, c int, primary key (a, b, c)) with (distribute_by = 'a,c');
-- it can be changed, and changed back
alter table pair reset (distribute_by);
alter table pair set (distribute_by = 'a, b');
select (skaidb.placement_of('pair', 1, 2)::jsonb) = (skaidb.placement_of('list', 1, 2)::jsonb) as as_before;

-- an open table's rows lie with those of declared ones, whatever the type
create table loose (primary key (a, id)) with (distribute_by = (a));
create table loose_whole (primary key (a));
create table loose_pair (primary key (a, b, c)) with (distribute_by = (a, b));
create table of_numeric (a numeric primary key) with (sharding = 'hash');
create table of_float (a float8 primary key) with (sharding = 'hash');
create table of_date (a date primary key) with (sharding = 'hash');
create table of_uuid (a uuid primary key) with (sharding = 'hash');
select bool_and(skaidb.placement_of('loose', g)::text = skaidb.placement_of('whole', g)::text) as integers,
  bool_and(skaidb.placement_of('loose_whole', g)::text = skaidb.placement_of('whole', g)::text) as whole_keys,
  bool_and(skaidb.placement_of('loose_pair', g, -g)::text = skaidb.placement_of('pair', g, -g)::text) as pairs,
  bool_and(skaidb.placement_of('loose', 't' || g)::text = skaidb.placement_of('part', 't' || g)::text) as texts,
  bool_and(skaidb.placement_of('loose', g + 0.5)::text = skaidb.placement_of('of_numeric', g + 0.5)::text) as numerics,
  bool_and(skaidb.placement_of('loose', g::float8)::text = skaidb.placement_of('of_float', g)::text) as floats,
  bool_and(skaidb.placement_of('loose', date '2024-01-01' + g)::text = skaidb.placement_of('of_date', date '2024-01-01' + g)::text) as dates,
  bool_and(skaidb.placement_of('loose', md5(g::text)::uuid)::text = skaidb.placement_of('of_uuid', md5(g::text)::uuid)::text) as uuids
  from generate_series(1, 20) g;
-- 1 and 1.0 are two prefixes all the same
select skaidb.placement_of('loose', 1)::text <> skaidb.placement_of('loose', 1.0)::text as apart;
