-- CREATE OPERATOR, and the constructs that use operators.
\pset format unaligned
create function near(int, int) returns bool immutable strict language sql
  as 'select abs($1 - $2) < 2';
create function far(int, int) returns bool immutable language plpgsql
  as 'begin return abs($1 - $2) > 5; end';
create operator ~~~ (leftarg = int, rightarg = int, function = near, commutator = ~~~,
  negator = !~~~, restrict = eqsel, join = eqjoinsel);
select 1 ~~~ 2, 1 ~~~ '5', 1::int2 operator(public.~~~) null, 1 ~~~ any ('{5,2}'),
  1 ~~~ all (array[1, 7]), 1 ~~~ any (select 2);
select 1 !~~~ 2;
select 1.0 ~~~ 2;
select 1 operator(pg_catalog.~~~) 2;
select 1 operator(nowhere.+) 2;
select 1 operator(public.=) any (array[1]);
create view ops as select oid::regoperator::text as op, oprkind, oprresult::regtype, oprcode,
  oprcom::regoper, oprnegate::regoper, oprrest, oprjoin, pg_operator_is_visible(oid),
  obj_description(oid, 'pg_operator') from pg_operator where oprnamespace <> 11;
select * from ops order by op collate "C";
create operator !~~~ (leftarg = int, rightarg = int, procedure = far, negator = ~~~);
create operator @@@ (rightarg = text, function = upper, colour = red);
select @@@ 'a', 1 !~~~ 9, '@@@(none,text)'::regoperator, 'public.~~~'::regoper;
alter operator ~~~ (int, int) set (restrict = none, join = neqjoinsel);
alter operator ~~~ (int, int) set (leftarg = int);
alter operator ~~~ (int, int) set (colour = red);
comment on operator ~~~ (int, int) is 'nearly';
select * from ops order by op collate "C";
drop operator !~~~ (int, int);

create operator ~~~ (leftarg = int, rightarg = int, function = near);
create operator ### (leftarg = int, rightarg = int);
create operator ### (function = near);
create operator ### (leftarg = int, function = abs);
create operator ### (rightarg = setof int, function = abs);
create operator ### (leftarg = int2, rightarg = int, function = near);
create operator ### (rightarg = int, function = abs, commutator = ###);
create operator ### (rightarg = int, function = abs, negator = ##);
create operator ### (rightarg = int, function = abs, restrict = eqsel);
create operator ### (rightarg = int, function = abs, join = eqjoinsel);
create operator ### (rightarg = int, function = abs, hashes);
create operator ### (leftarg = int, rightarg = int, function = mod, merges);
create operator ### (leftarg = int, rightarg = int, function = near, negator = ###);
create operator ### (leftarg = int, rightarg = int, function = near, restrict = nothing);
create operator ### (leftarg = int, rightarg = int, function = near, join = nothing);
drop operator + (int, int);

-- Polymorphic operands and domains.
create type mood as enum ('glad', 'sad');
create function any_like(anynonarray, text) returns bool language plpgsql immutable
  as 'begin return $1::text like $2; end';
create operator ~~ (leftarg = anynonarray, rightarg = text, function = any_like);
select 'glad'::mood like 'g%', 12 like '2%', 'a'::varchar like 'a', 'a' like 'b',
  12 like any (array['3', '1_']);
create domain word as text;
create function same_word(word, word) returns bool language sql
  as 'select lower($1) = lower($2)';
create operator = (leftarg = word, rightarg = word, function = same_word);
select 'a'::word = 'A'::word, 'a'::word = 'A', 'a'::word = 'A'::text, 'a' = 'A';

-- An operator that hides a built-in one is not used for keys or hash joins.
create table t (a int primary key, b int default 1 + 1 check (b <> 50));
insert into t values (1), (2), (4), (9);
create view before as select a from t where a = 1;
create schema loose;
create operator loose.= (leftarg = int, rightarg = int, function = near);
create operator loose.<> (leftarg = int, rightarg = int, function = far);
create operator loose.<= (leftarg = int, rightarg = int, function = near);
create operator loose.+ (leftarg = int, rightarg = int, function = int4mi);
set search_path = loose, public;
select 1 = 2;
set search_path = loose, pg_catalog, public;
select a from t where a = 1 order by a;
select a from t where a in (3, 30) order by a;
select a from t where a not in (1, 2);
select a from t where a = any ('{8}');
select a from t where a in (select 5);
select a from t where a <> all (select 1);
select a from t where a between 0 and 3 order by a;
select count(*) from t join t u using (a);
select nullif(1, 2), nullif(1, 3), case 1 when 2 then 'near' end, 1 is distinct from 2,
  null::int is distinct from 2, 1 operator(pg_catalog.=) 2;
select (1, 2) = (2, 3);
select a from t order by a using <=;
insert into t values (20, default), (30, 51) returning b;
table before;
create view public.after as select a, a = any ('{1}') as x, a = any (select 1) as y
  from t where a = 1 and a operator(pg_catalog.=) 2;
select pg_get_viewdef('before');
reset search_path;
table after;
select pg_get_viewdef('after');

-- Stored definitions keep their operators.
create table c (a int check (a ~~~ 1), u text default @@@ 'x',
  g bool generated always as (a ~~~ 3) stored);
create unique index on c ((a ~~~ 0));
alter operator ~~~ (int, int) set schema loose;
alter operator @@@ (none, text) set schema loose;
insert into c values (2) returning *;
insert into c values (2) on conflict ((a operator(loose.~~~) 0)) do nothing returning a;
insert into c values (7);
select pg_get_constraintdef(oid) from pg_constraint where conname = 'c_a_check';
select pg_get_indexdef('c_expr_idx'::regclass);
drop operator loose.@@@ (none, text);
drop table c;
drop function any_like;
begin;
drop operator loose.= (int, int) cascade;
rollback;
table after;
select * from ops order by op collate "C";

-- A function that is not strict sees NULLs, and an inlined one keeps its sides.
create function same(int, int) returns bool language sql immutable
  as 'select $2 is not distinct from $1';
create operator <=> (leftarg = int, rightarg = int, function = same);
select null <=> any (array[1, null]), null <=> any (select null::int);
select count(*) from t left join t u on false where u.a <=> any (array[null::int]);
select count(*) from t left join t u on false where u.a <=> null;
create function mood_is(mood, varchar) returns bool stable return $2::mood = $1;
create operator = (leftarg = mood, rightarg = varchar, function = mood_is);
create table m (m mood primary key);
insert into m values ('glad'), ('sad');
prepare pick(varchar) as select m, m in ($1, 'glad'::varchar), m in (select $1),
  case m when $1 then 1 end from m where m = $1;
execute pick('sad');
create operator ## (leftarg = int, rightarg = int, function = generate_series);
select 1 ## 2;
create operator pg_temp.@# (rightarg = int, function = abs);
select operator(pg_temp.@#) -1;
select @# 1;

create role operators_user;
revoke execute on function same from public;
set role operators_user;
select 1 <=> 1;
select 1 operator(loose.=) 1;
drop operator <=> (int, int);
create cast (mood as int) with inout;
create event trigger e on sql_drop execute function same();
reset role;
alter operator <=> (int, int) owner to operators_user;
drop role operators_user;
drop owned by operators_user;
drop role operators_user;
