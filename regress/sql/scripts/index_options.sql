-- INCLUDE, operator classes, COLLATE, access methods and storage parameters.
create table ixo (id int, a int, b text, c varchar(9), d char(3), tags text[],
    doc jsonb, j json, r int4range,
    primary key (id) include (a) with (fillfactor = 70),
    unique (a) include (b, j));
insert into ixo values (1, 1, 'abc', 'x', 'p', '{a,b}', '{"k": 1}', '1', '[1,5)'),
    (2, 2, 'abd', 'y', 'q', '{b}', '{"k": 2}', '2', '[4,9)');

-- Included columns take no part in uniqueness, but in the generated name.
insert into ixo (id, a, b) values (3, 1, 'other');
create unique index on ixo (c) include (b, j);
insert into ixo (id, a, b, c) values (3, 3, 'other', 'x');
insert into ixo (id, a, c) values (3, 3, 'x') on conflict (c) do nothing;
alter table ixo add unique (d) include (id) with (deduplicate_items = off);
alter table ixo drop constraint ixo_d_id_key;
create index on ixo (a) include (nope);
create index on ixo (a) include ((a + 1));
create index on ixo (a) include (b desc);
create index on ixo (a) include (b nulls first);
create index on ixo (a) include (b collate "C");
create index on ixo (a) include (b text_ops);

create index ixo_like on ixo (b text_pattern_ops, c varchar_pattern_ops desc);
create index on ixo (d bpchar_pattern_ops, a pg_catalog.int4_ops, c text_ops);
create index ixo_c on ixo (b collate "C");
select id from ixo where b like 'ab%' order by id;
create index on ixo (a text_ops);
create index on ixo (a int8_ops);
create index on ixo (d text_pattern_ops);
create index on ixo (b nope_ops);
create index on ixo (doc jsonb_path_ops);
create index on ixo (j);
create index on ixo ((row(a, b)));
create unique index ixo_lower on ixo ((lower(b) collate "C"));
create unique index ixo_pattern on ixo (b text_pattern_ops);
alter table ixo add unique using index ixo_pattern;

create index ixo_hash on ixo using hash (b);
select id from ixo where b = 'abd';
create unique index on ixo using hash (b);
create index on ixo using hash (a, b);
create index on ixo using hash (a desc);
create index on ixo using hash (a nulls last);
create index on ixo using hash (a) include (b);
create index on ixo using nope (a);

-- Indexes of these methods change no answer, and limit no value.
set client_min_messages = warning;
create index ixo_gin on ixo using gin (tags, doc jsonb_path_ops)
    with (fastupdate = off);
create index on ixo using gist (r) with (buffering = auto);
create index on ixo using brin (b) with (pages_per_range = 4);
create index on ixo using spgist (c);
reset client_min_messages;
insert into ixo (id, a, doc)
    select 4, 4, jsonb_agg(md5(g::text)) from generate_series(1, 400) g;
select id from ixo where tags @> '{b}' and r && '[4,5)' order by id;
select id from ixo where tags = '{b}';
select id from ixo where r = '[1,5)';
create index on ixo using gin (b);
create index on ixo using gin (b gin_trgm_ops);
create index on ixo using gist (a);
create unique index on ixo using gin (tags);

create index ixo_a on ixo (a) with (fillfactor = '90') tablespace pg_default;
create index on ixo (a) with (fillfactor = 5);
create index on ixo (a) with (fillfactor = lots);
create index on ixo (a) with (fillfactor);
create index on ixo (a) with (fillfactor = 50, fillfactor = 60);
create index on ixo (a) with (deduplicate_items = maybe);
create index on ixo (a) with (fastupdate = on);
create index on ixo using gist (r) with (buffering = 3);
create index on ixo (a) tablespace nope;

alter index ixo_a set (deduplicate_items = off), reset (fillfactor);
alter index ixo_gin set (fillfactor = 50);
alter index ixo_a reset (fillfactor = 1);
alter index ixo_a set tablespace pg_default;
alter index ixo_a set tablespace nope;
alter index ixo_a owner to current_user;
alter index ixo_pkey set (fillfactor = 80);
alter index ixo_pkey rename to ixo_key;
insert into ixo (id) values (1);
alter index ixo_key rename to ixo_a;
alter index ixo set (fillfactor = 80);
alter index nope set (fillfactor = 80);
alter index if exists nope set (fillfactor = 80);

create table ixo_copy (like ixo including indexes);
select pg_get_indexdef(indexrelid) from pg_index
    where indrelid = 'ixo_copy'::regclass order by 1;
insert into ixo_copy (id, a, c) values (1, 1, 'x'), (2, 2, 'x');
drop table ixo_copy, ixo;
