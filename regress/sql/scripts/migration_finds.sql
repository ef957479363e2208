-- Faults that random migrations have found (regress/sql/random/migration).

-- One column is in two pairs of a foreign key.
create table grid (x int, y int, primary key (x, y));
create table keyed (n int, other int, primary key (n, other),
    foreign key (n, n) references grid on delete cascade);
create table plain (n int, foreign key (n, n) references grid on delete cascade);
insert into grid values (1, 1), (1, 2), (2, 1), (2, 2);
insert into keyed values (1, 2), (2, 7);
insert into plain values (1), (2);
delete from grid where x <> y;
select n from keyed union all select n from plain order by 1;
delete from grid where x = 1;
select n from keyed union all select n from plain order by 1;

-- Old rows still have the values of dropped columns.
create type size as enum ('small', 'large');
create table shirt (id int primary key, s size, path text, code int);
insert into shirt values (1, 'small', 'a\b', 10);
alter table shirt drop s, drop path;
begin;
insert into shirt values (2, 20);
alter table shirt add unique (code);
commit;
insert into shirt values (3, 10);

-- The index of a primary key exists.
alter table shirt add unique using index shirt_pkey;

-- A dump has functions whose result type has gained a column.
set check_function_bodies = off;
create function shirts() returns setof shirt begin atomic select id from shirt; end;
reset check_function_bodies;
\set VERBOSITY sqlstate
select * from shirts();
create function more() returns setof shirt begin atomic select id from shirt; end;
\set VERBOSITY default
alter table shirt drop code;
select * from shirts() order by id;

-- The text of a time of day is immutable.
create table shift (t time, z timetz, label text generated always as (z::text) stored);
create index on shift ((t::text));
insert into shift values ('8:15', '8:15+02');
select label from shift where t::text = '08:15:00';

-- A key column takes along its foreign key to the same table.
create table node (tenant int, id int, up int, primary key (tenant, id),
    foreign key (tenant, up) references node);
insert into node values (1, 1, null), (1, 2, 1);
begin;
alter table node drop tenant;
rollback;
insert into node values (1, 3, 9);
alter table node drop tenant;
insert into node values (3, 9);
select * from node order by id;

-- Without a permissive policy, the restrictive ones are not used.
create role finds_reader;
grant select on shirt to finds_reader;
alter table shirt enable row level security;
create policy known on shirt as restrictive using (id in (select x from grid));
set role finds_reader;
select count(*) from shirt;
reset role;
create policy every on shirt using (true);
set role finds_reader;
select count(*) from shirt;
reset role;
drop owned by finds_reader;
drop role finds_reader;

-- A domain earlier in the path does not hide a composite type's attributes.
create schema later;
create type later.pair as (a int);
create domain pair as text;
set search_path = public, later;
alter type pair add attribute b int;
select '(1,2)'::later.pair;

-- An index that is built again keeps the meaning of its row constants.
\set VERBOSITY terse
create type grade as enum ('good', 'bad');
create type mark as (note text, g grade, n int);
create table marked (id int, m mark);
create index marked_some on marked (id) where m <> '(x,good,1)'::mark;
alter type grade rename value 'good' to 'fine';
alter type grade rename value 'bad' to 'good';
alter type mark rename to rating;
alter type rating drop attribute note;
select pg_get_indexdef('marked_some'::regclass);

-- Immutable expressions can cast to domains, and use users' ranges.
create domain digit as int default 7 check (value < 10);
create type stretch as range (subtype = int);
create table lane (n int, s stretch, g int generated always as (n::digit + 1) stored);
create unique index on lane (n) where s && '[1,5)'::stretch;
create unique index on lane ((lower(s)::digit)) where n > 1::digit;
insert into lane values (1, '[1,2)'), (1, '[6,7)'), (2, '[6,8)');
insert into lane values (1, '[4,9)');
insert into lane values (3, '[6,9)');
insert into lane values (3, '[10,11)');
insert into lane values (10, null);
select * from lane where s && '[1,5)'::stretch and n = 1;

-- A view's column has the default of its domain.
create table dial (id int, d digit default 1);
create view dials as select * from dial;
insert into dials (id) values (1) returning d;

-- Arrays of a domain.
create table box_of_dials (d dial);
alter table dial add history digit[] check (history <> '{2}'::digit[]);
select pg_get_constraintdef(oid) from pg_constraint where conrelid = 'dial'::regclass;
alter domain digit add check (value <> 3) not valid;
update dial set history = array[3];

-- A view of only a partitioned table.
create table whole (a int) partition by list (a);
create table piece partition of whole default;
create view only_whole as select * from only whole;
insert into only_whole values (1);
update only_whole set a = 2 returning a;
delete from only_whole returning a;
select a from whole;

create function nothing() returns void return null::void;
select nothing() is null;

-- A body that cannot run is still dumped and restored.
create table ticket (id int primary key);
create view tickets as select * from ticket;
create view distinct_tickets as select distinct id from ticket;
create procedure issue() begin atomic
    insert into tickets values (1) on conflict (id) do update set id = 3;
    update ticket set id = 2;
end;
alter table ticket alter id add generated always as identity;
select pg_get_function_sqlbody('issue'::regproc);
call issue();
set check_function_bodies = off;
create procedure reissue() begin atomic insert into distinct_tickets values (1); end;
create procedure renumber() begin atomic update ticket set id = 2; end;
reset check_function_bodies;
call reissue();
create function ignore_row() returns trigger language plpgsql as 'begin return new; end';
create trigger ignored instead of insert on distinct_tickets
    for each row execute function ignore_row();
call reissue();

-- A cursor begins to read after its own transaction has changed the table.
begin isolation level serializable;
insert into ticket default values;
declare late cursor for select * from dials;
alter table dial rename id to number;
fetch all from late;
commit;

-- A row constant loses a field whose type is dropped, and its definition stays.
create type place as (x int, y int);
create table pin (id int, at place);
alter table pin add check (pin <> '(9,"(1,2)")'::pin);
create view origin as select '(1,"(0,0)")'::pin as p;
create view lefts as select (at).x from pin;
drop type place cascade;
select p, to_regclass('lefts') from origin;
insert into pin values (9);
alter table pin add check (pin <> '(8)'::pin);
insert into pin values (8);

create domain small as int check (3 in (value, 4));
select pg_get_constraintdef(oid) from pg_constraint where conname = 'small_check';

-- A write through a view sees the whole row of a view that has grown.
create table bin (a int, b int);
insert into bin values (1, 2);
create view near as select a from bin;
create view far as select to_jsonb(near) as j from near;
create or replace view near as select a, b from bin;
delete from far where j ? 'b' returning *;

-- A value of a third domain prefers the base type.
create function which(digit) returns text return 'digit';
create function which(int) returns text return 'int';
select which(3::small);

create table pause (length interval day);
create procedure rest() begin atomic insert into pause values ('1 day'); end;
select pg_get_function_sqlbody('rest'::regproc);
create view pauses as select '{5}'::interval day[] as a;
select pg_get_viewdef('pauses'), * from pauses;

-- A child's foreign key goes with the column that it shares with its parent.
create table elder (id int primary key, n int);
create table heir (foreign key (id) references elder) inherits (elder);
alter table elder drop id;
select * from heir;

-- Domains in printed definitions.
create domain digits as digit[];
create domain word as text;
create function count_of(x digit[], w word) returns text
    return cardinality(x) || coalesce(w, 'b'::word) || '{1}'::digits::text;
select pg_get_function_sqlbody('count_of'::regproc);
create function or_b(x word) returns word return coalesce(x, 'b'::word);
select pg_get_function_sqlbody('or_b'::regproc);
create function types_of(x word, y text, d digit) returns text
    return concat_ws(' ', pg_typeof(x), pg_typeof(y), which(d));
create function type_of(y text) returns regtype stable return pg_typeof(y);
select types_of('a', 'b'::word, 1), type_of('b'::word);

-- A key does not reach a child, so the child's pending check is no obstacle.
alter table heir add foreign key (n) references ticket initially deferred;
begin;
insert into heir values (99);
alter table elder add unique (n);
alter table elder drop constraint elder_n_key;
commit;

create table tally (a digit[], b digits check (cardinality(b) > 0 and b <> '{7}'::digit[]));
create procedure mark() begin atomic insert into tally values ('{1}', '{2}'); end;
select pg_get_function_sqlbody('mark'::regproc), pg_get_constraintdef(oid)
    from pg_constraint where conrelid = 'tally'::regclass;

-- The collation of a function's body stays inside it.
create function same(x text) returns text immutable return x collate "en-x-icu";
select same('Z') < 'x', same('Z' collate "en-x-icu") < 'x';

-- A join by key sees a table that its block has rewritten since its snapshot.
create table lock (id int primary key);
create table latch (id int primary key, n int);
insert into lock values (1), (2);
insert into latch values (1, 1), (2, 2), (3, 3);
begin isolation level repeatable read;
select count(*) from lock;
alter table latch alter n type bigint;
select * from lock join latch using (id) order by id;
select sum(n) from lock left join latch using (id);
select count(lock.id) from latch left join lock using (id);
commit;

create domain sure_rating as rating;
create table verdict (n int, r sure_rating check (r <> '(fine,1)'::rating));
create view judged as select n from verdict where exists (select from lock where id in (n, 1));
select pg_get_viewdef('judged'), pg_get_constraintdef(oid)
    from pg_constraint where conrelid = 'verdict'::regclass;

-- A trigger's condition sees the rows of a partition as those of its parent.
create table span (low int, high int) partition by list (low);
create table turned (high int, low int);
alter table span attach partition turned default;
create function skip_row() returns trigger language plpgsql as 'begin return null; end';
create trigger skipped before insert on span for each row
    when (new = '(1,2)'::span or new.high = 9) execute function skip_row();
insert into span values (1, 2), (2, 1), (3, 9), (9, 3) returning *;
alter table span rename high to top;
insert into turned values (2, 1), (9, 3), (1, 2) returning *;
select count(pg_get_triggerdef(oid)) from pg_trigger where tgname = 'skipped';

-- This is the dump of a table that has lost all its columns.
create table bare (constraint filled check (to_jsonb(bare.*) <> '{}'));
insert into bare default values;

-- An index on the whole row outlives the columns that it does not name.
create type tone as enum ('warm', 'cold');
create domain weight as int;
create table lamp (a tone, n int, w weight, b text, c int, d int generated always as (c) stored);
create function lamp_n(lamp) returns int immutable language plpgsql as 'begin return $1.n; end';
create unique index lamp_by_function on lamp (lamp_n(lamp));
create unique index lamp_by_row on lamp (coalesce(lamp, '(warm,1,2,x,3,3)'));
create unique index lamp_if_full on lamp (b) where lamp is not null;
create index lamp_by_both on lamp (lamp_n(lamp), (w + 1));
create table shade (n int);
create unique index shade_by_constant on shade ((n + ('(warm,1,2,x,3,3)'::lamp).n));
insert into lamp values ('warm', 1, 1, 'p', 1), ('cold', 2, 2, 'q', 2);
drop domain weight cascade;
alter table lamp drop column c cascade;
begin;
insert into lamp values ('cold', 3, 'r');
drop type tone cascade;
commit;
select indexdef from pg_indexes where tablename in ('lamp', 'shade') order by indexname;
insert into lamp values (3, 's');
insert into lamp values (4, 'p');
insert into shade values (1), (1);
delete from lamp where coalesce(lamp, '(1,x)') = '(2,q)'::lamp returning *;
insert into lamp values (2, 'q');

-- A foreign key depends on the oldest key that fits, unless it names no columns.
create table twice (n int not null constraint z_first unique);
alter table twice add constraint a_second unique (n);
alter table twice add primary key (n);
truncate twice;
create table to_twice (named int references twice (n), unnamed int references twice);
select conname, conindid::regclass from pg_constraint where conrelid = 'to_twice'::regclass order by 1;
alter table twice drop constraint twice_pkey cascade;
insert into to_twice values (1, null);

-- A column takes along the foreign keys between the partitions of its table.
create table ring (k int, a int, b int, unique (k, a), primary key (k, b)) partition by list (k);
create table ring_rest partition of ring default;
alter table ring_rest add foreign key (k, a) references ring (k, a);
alter table ring_rest add foreign key (k, b) references ring (k, b);
alter table ring drop column a;
alter table ring drop column b;
-- The direction of a partition's index does not matter.
create index ring_down on ring_rest (k desc);
create index on ring (k);
select indexname from pg_indexes where tablename = 'ring_rest' order by 1;

-- ROLLBACK TO undoes draws only together with the ALTER SEQUENCE before them.
create sequence ticket;
begin;
alter sequence ticket increment 2;
savepoint s;
select nextval('ticket'), setval('ticket', 5000000000);
alter sequence ticket increment 10;
select nextval('ticket');
rollback to s;
select nextval('ticket') / 0;
rollback to s;
select nextval('ticket');
rollback to s;
commit;
select nextval('ticket');

-- An argument passes on the collation of the domain that it is cast to.
create domain posix_text as text collate "POSIX";
create function same_text(x posix_text) returns text immutable language plpgsql as 'begin return x; end';
select collation for (same_text('a'::text)), collation for (same_text('a' collate "C"));
-- An index follows its column's collation if it has only repeated that.
create table spelled (a text collate "POSIX");
create index on spelled (a collate "POSIX", lower(a) collate "POSIX", upper(a) collate "C");
alter table spelled alter a type text;
select indexdef from pg_indexes where tablename = 'spelled';

-- An IN list of one domain is printed as an array of it.
create domain some_shade as shade;
create table listed (s some_shade check (s in ('(1)'::some_shade, '(2)'::some_shade)),
    t posix_text check (t in ('a'::posix_text, 'b'::posix_text)));
select pg_get_constraintdef(oid) from pg_constraint where conrelid = 'listed'::regclass order by conname;

-- Indexes on the whole row follow a new column and a new type.
create table bulb (n int, watts int);
create function bulb_n(x bulb) returns int immutable language sql as 'select x.n';
create function bulb_sign(x bulb) returns int immutable language plpgsql as 'begin return sign(x.n); end';
create unique index bulb_if_full on bulb (watts) where bulb is not null;
alter table bulb add column note text;
insert into bulb values (1, 40), (2, 40);
create unique index bulb_by_n on bulb (bulb_n(bulb));
alter table bulb add exclude (watts with =, bulb_sign(bulb) with =) where (n < 0);
insert into bulb values (-1, 25);
alter table bulb alter watts type text;
insert into bulb values (2, 'x');
insert into bulb values (-2, '25');
update bulb set note = 'x';

-- Copies of keys keep their order.
alter table twice add primary key (n);
create table twice_too (like twice including indexes);
create table to_twice_too (n int references twice_too (n));
alter table twice_too drop constraint twice_too_pkey;
select conname from pg_constraint where conrelid = 'twice_too'::regclass order by 1;
-- An older key that compares differently does not decide what a foreign key accepts.
create collation any_case (provider = icu, locale = 'und-u-ks-level2', deterministic = false);
create table word (w text not null);
create unique index on word (w collate any_case);
alter table word add primary key (w);
create table to_word (w text references word (w));
insert into word values ('a');
insert into to_word values ('A');
create unique index word_twice on word (w, w);
do $$ begin alter table word add unique using index word_twice;
exception when duplicate_column then raise notice 'refused'; end $$;

-- A value that leaves its domain loses the modifier of the base type.
create domain tenths as numeric(3, 1);
create table priced (d tenths, n numeric(3, 1));
create table mixed as select d, coalesce(d, n), case when n > 0 then d else n end, array[d, n], v.*, u.*, j.k
    from priced, lateral (values (d), (n)) v, lateral (select d union select n) u (u),
    (priced a (k, x) join priced b (y, k) using (k)) j;
select attname, format_type(atttypid, atttypmod) from pg_attribute
    where attrelid = 'mixed'::regclass and attnum > 0 order by attnum;
create domain days as interval day;
create view two_days as select '2'::days;
select pg_get_viewdef('two_days'), * from two_days;

-- The collation of one operand does not spread to the other comparisons.
select a in (g, 'a'), a not in (g, 'a', 'b'), a between g and 'B', (a, g) = ('a', 'X'),
    case a when g then 1 when 'a' then 2 end, (a, g) in (('a', 'x'), ('b', 'x'))
    from (values ('A', 'x' collate any_case)) v (a, g);

-- Values of regtype are compared as OIDs.
create domain some_type as regtype;
create table typed (d some_type check (d <> 'text'::regtype),
    r regtype check (r in ('date'::regtype, 'text'::regtype)));
select pg_get_constraintdef(oid) from pg_constraint where conname ~ '^typed_._check' order by conname;

-- An UPDATE of a parent keeps a child's ordinary column that the parent generates.
create table trunk (n int);
create table twig (twice int) inherits (trunk);
create table branch (twice int, own int primary key) inherits (trunk);
insert into trunk values (1);
insert into twig values (2, 77);
insert into branch values (3, 88, 1);
alter table trunk add column twice int generated always as (n * 2) stored;
update trunk set n = n + 10;
update trunk set n = 22 where n = 12 returning *;
merge into trunk using (values (13)) v (k) on n = k when matched then update set n = 23;
select * from trunk order by n;

-- An index goes with a column that it names but does not need.
create function first_of(x int, y int) returns int immutable return x;
create table unread (a int, b int, c int);
create index unread_argument on unread (first_of(a, b));
create index unread_branch on unread (a) where true or b > 0;
create index unread_other on unread (first_of(a, c));
alter table unread drop column b;
select indexname from pg_indexes where tablename = 'unread' order by 1;

-- A computed column has the scale of its domain.
create domain tenths_list as tenths[];
create function same_tenths(x tenths) returns tenths immutable return x;
create table gauge (a tenths, b tenths[], c tenths_list);
create table gauge_copy as select same_tenths(a) as a, b || a as b from gauge;
insert into gauge_copy values (1.26, '{1.26}') returning *;
insert into gauge_copy values (1000, null);
create table gauge_heir () inherits (gauge, gauge_copy);
create view gauge_view as select a, b from gauge;
create or replace view gauge_view as select same_tenths(a) as a, b || a as b from gauge;
create table gauge_like (like gauge_view);
insert into gauge_like values (1.26, '{1.26}') returning *;
with recursive r as (select a from gauge_copy union select same_tenths(a) from r) table r;

-- A cast removes the domain also from the column of a subquery or view.
create table gauge_plain as select a::numeric from (select a from gauge) s;
insert into gauge_plain values (1.26) returning a, pg_typeof(a);
create view gauge_cast as select a::numeric from gauge_view;
select atttypid::regtype from pg_attribute where attrelid = 'gauge_cast'::regclass;
create or replace view gauge_view as select a::numeric(3, 1), b from gauge;

-- A domain over an array, and its base type, have that type in common.
insert into gauge values (1, '{1}', '{1}');
create table gauge_union as select c from gauge union all select b from gauge;
insert into gauge_union values ('{1.26}') returning c, pg_typeof(c);
select pg_typeof(c) from gauge full join (select b as c from gauge) g using (c);

-- A subquery without FROM does not compute its unused outputs either.
create function no_quotient() returns numeric stable return (select 1 / (a - 1) from gauge);
select b from (select no_quotient() as a, 1 as b) s;
select count(*) from (select no_quotient() union all select no_quotient() + 1) s;
select a from (select no_quotient() as a, 1 as b) s;

-- A deferrable primary key tests the rows for NULLs, also after its block has written some.
create table late_key (a int, b int);
insert into late_key values (1, null);
begin;
insert into late_key values (null, 2);
savepoint s;
alter table late_key add primary key (a) deferrable;
rollback to s;
alter table late_key add primary key (b) deferrable;
rollback to s;
update late_key set b = 1 where a = 1;
alter table late_key add primary key (b) deferrable;
commit;

-- A type that a table only mentions is no member of its rows.
create type sleeve as (a int);
create table mentions (a text default '(1)'::sleeve::text check (a <> '(2)'::sleeve::text));
alter type sleeve add attribute m mentions;
insert into mentions default values returning *;
alter table mentions add s sleeve[];

-- The name that is chosen for a check is free in the table's descendants too.
create table elder (a int);
create table younger (constraint elder_a_check check (a > 0)) inherits (elder);
alter table elder add check (a < 9), add check (a <> 5);
select conrelid::regclass::text, conname from pg_constraint where conname ~ '^elder_' order by 1, 2;
