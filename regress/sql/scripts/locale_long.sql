-- skaidb: an index in a language's order takes every row that one in byte order takes
create table t (id int primary key, w text collate "und-x-icu", c char(9000) collate "und-x-icu");
create index on t (w);
create index on t (c);
-- The texts differ only at their end. U+FDFA has the longest sort key.
insert into t select g, repeat(s, 8100 / octet_length(s)) || chr(case g % 2 when 0 then 97 else 65 end + g % 26), g
    from generate_series(1, 120) g, lateral (select (array['aB', 'é', 'я', U&'\FDFA'])[1 + g % 4]) x(s);
create table bytes (id int primary key, w text collate "C");
create index on bytes (w);
insert into bytes values (0, repeat('a', 8123));
insert into t values (0, repeat('a', 8123));
insert into bytes values (-1, repeat('a', 8124));
insert into t values (-1, repeat('a', 8124));
set enable_seqscan = off;
set enable_sort = off;
create view checked as select
    (select md5(string_agg(id::text, ',')) from (select id from t order by w, id) s) =
    (select md5(string_agg(id::text, ',' order by w || '', id)) from t) in_order,
    (select count(*) from t where w = repeat('é', 4050) || 'B') equal,
    (select count(*) from t where w > repeat('é', 4050) || 'e') above,
    (select count(*) from t where w like 'aBaB%') prefix,
    (select id from t where c = '7') padded;
table checked;
select id, right(w, 1) from t order by w desc, id desc limit 3;
reindex table t;
alter table t add column n float8 default random();
table checked;
begin isolation level serializable;
select id from t order by w, id offset 40 limit 1;
update t set w = left(w, -1) || 'B' where id = 5;
select id from t where w = repeat('é', 4050) || 'B' order by id;
commit;
create table parent (w text collate "und-x-icu" primary key);
create table child (w text collate "und-x-icu" references parent on delete cascade);
insert into parent select distinct w from t where id > 0;
select right(w, 1) from parent order by w desc limit 2;
insert into child table parent;
delete from parent where right(w, 1) < 'm';
select count(*), count(*) = (select count(*) from parent) from child;
insert into parent values (repeat('z', 8180));
