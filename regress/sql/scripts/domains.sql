-- Domains.
create domain posint as int check (value > 0);
create domain code as varchar(3) not null default 'abc' constraint lower_case check (value = lower(value));
create domain small as posint check (value < 10) default 1;
create domain pair as int[] check (cardinality(value) = 2);
select 5::posint, 'abcdef'::code, null::posint, small(3), '{1,2}'::pair, '{1,2}'::posint[];
select 0::posint;
select 0::small;
select 10::small;
select null::code;
select 'ABC'::code;
select array[1]::pair;
select array[1, -1]::posint[];
select g::small from generate_series(9, 10) g;
select pg_typeof(1::small), pg_typeof(1::small + 1), pg_typeof(1::small::int);

create table t (id posint primary key, c code, s small default 2, list posint[]);
insert into t (id) values (1);
insert into t values (2, 'xy', null, '{1,null}');
insert into t (id) values (0);
insert into t (id, c) values (3, null);
insert into t (id, c) values (3, 'long');
insert into t (id, list) values (3, array[0]);
update t set s = s + 8;
update t set c = default, s = 9 where id = 2;
copy t (id, s) from stdin;
4	4
\.
select * from t order by id;
select pg_typeof(id), pg_typeof(list) from t where id = 1;
create table copied as select id, id + 0 as plain from t;
insert into copied values (1, 0);
insert into copied values (0, 1);
prepare p(posint) as select $1 + 1;
execute p(1);
execute p(-1);

-- ALTER DOMAIN validates what is stored.
alter domain posint add constraint tiny check (value < 5);
alter domain small add constraint tiny check (value < 5);
select 7::small;
alter domain small add constraint tiny check (value < 5) not valid;
select 7::small;
alter domain small validate constraint tiny;
delete from t where s = 9;
alter domain small validate constraint tiny;
alter domain small add constraint tiny check (true);
alter domain small rename constraint tiny to little;
select 7::small;
alter domain small drop constraint tiny;
alter domain small drop constraint if exists tiny;
alter domain small drop constraint little;
insert into t (id, s) values (5, null);
alter domain small set not null;
update t set s = 7 where s is null;
alter domain small set not null;
insert into t (id, s) values (6, null);
alter domain small drop not null;
alter domain code set default 'new';
insert into t (id, s) values (6, null) returning c;
alter domain code drop default;
insert into t (id) values (7);

-- Errors in definitions.
create domain bad as int check (other > 0);
create domain bad as int check (value);
create domain bad as int check (value in (select 1));
create domain bad as int default 'x';
create domain bad as int default 1 default 2;
create domain bad as int null not null;
create domain bad as int unique;
create domain bad as record;
create domain bad as missing;
select 1::posint(2);
create table bad (id posint generated always as identity);
alter domain t set not null;

drop domain posint;
drop table t;
drop domain posint cascade;
select * from copied order by plain;
