-- citext: comparisons, functions, keys, joins and constraints.
create extension citext;
select 'Fern'::citext = 'fERN' literal, 'Fern'::citext = 'fERN'::text as text,
    'Fern'::citext = 'fERN'::varchar as varchar, 'a'::citext < 'B' less,
    '_'::citext < 'A' sign, 'É'::citext = 'é' other, 'a'::citext ~<~ 'B' pattern;
select 'x'::citext in ('X', 'y'), 'x'::citext = any ('{X}'), nullif('x'::citext, 'X'),
    'x'::citext is distinct from 'X', greatest('a'::citext, 'B'),
    case 'x'::citext when 'X' then 1 end, 'b'::citext between 'A' and 'C';
select true::citext, 12::citext::int, 'a  '::char(3)::citext || '|', citext('a '::text) || '|',
    citext('Q'), '10.0.0.1'::inet::citext, date '2020-01-02'::citext, 'Abc'::citext::varchar(2),
    pg_typeof(coalesce('a'::citext, 'b'::text)), to_jsonb('Ab'::citext), citextsend('Ab');
select w like 'm_SS%', w not like '%ROSE', w ~ '^mo', w !~ 'ROSE'::text, w similar to 'm%E',
    w::text like 'm%', strpos(w, 'ROS'), replace(w, 's', '.'), replace(w, '.', '!'),
    split_part(w, 'O', 2), split_part(w, 'O', 9), translate(w, 'mS', 'bz'), citext_hash(w)
    from (values ('Moss rose'::citext)) v (w);
select regexp_match(w, '(m)(O)'), regexp_match(w, 'm', 'c'), regexp_replace(w, 'S', '_', 'g'),
    regexp_split_to_array(w, 'O'), regexp_matches(w, 'O.', 'g'), regexp_split_to_table(w, 'R')
    from (values ('Moss rose'::citext)) v (w);
select regexp_match('a'::citext, 'a', 'g');
select 'a'::citext(3);
select '{a,B}'::citext[] = '{A,b}', '{a,B}'::citext[] @> '{b}', array_position('{a,B}'::citext[], 'b'),
    array_remove('{a,B,b}'::citext[], 'b'), row('a'::citext, 1) = row('A'::citext, 1);

-- Keys ignore case, and rows keep it.
create domain email as citext check (value like '%@EXAMPLE.org');
create table plant (name citext primary key, keeper email unique, tags citext[], n int);
create index on plant using gin (tags);
insert into plant values ('Fern', 'Ann@example.org', '{Shade}', 1),
    ('aster', 'bo@example.ORG', '{SUN,late}', 2), ('Iris', null, '{sun}', 3);
insert into plant values ('FERN');
insert into plant values ('x', 'ANN@example.org');
insert into plant values ('x', 'x');
insert into plant values ('fern') on conflict (name) do update set n = 9 returning name, n;
select name from plant order by name;
select name from plant order by name::text;
select name from plant where name > 'B' order by name desc limit 1;
select name from plant where name in ('IRIS', 'iris', 'ASTER') order by 1;
select name from plant where name = 'fern'::text;
select name from plant where name = 'fern' and name::text = 'Fern';
select name from plant where name::text > 'Z';
select name from plant where name like 'f%';
select keeper from plant where keeper = 'ann@EXAMPLE.org';
select name from plant where tags @> '{Sun}' order by 1;
select min(name), max(name), pg_typeof(min(name)), min(name::text), public.max(keeper) from plant;
prepare by_name as select n from plant where name = $1;
execute by_name('iRIS');
select parameter_types from pg_prepared_statements;

create table bed (id int primary key, label text,
    plant citext references plant on update cascade on delete cascade);
create index on bed (plant citext_pattern_ops);
create index on bed (label);
insert into bed select i, w, w from generate_series(1, 300) i,
    lateral (select ('{FERN,fern,Iris,IRIS,aster}'::text[])[i % 5 + 1]) x (w);
insert into bed values (0, '', 'Oak');
analyze plant, bed;
select lower(plant), count(*), count(distinct plant::text) from bed group by plant order by plant;
select count(distinct plant), count(*) filter (where plant = 'Fern') from bed;
select count(*) from bed where label::citext = 'Fern';
select p.name, count(*) from plant p join bed b on b.plant = p.name group by 1 order by 1;
select p.name, count(*) from plant p join bed b on b.label = p.name group by 1 order by 1;
select p.name, count(*) from plant p join bed b on b.label::citext = p.name group by 1 order by 1;
select count(*) from bed x join bed y using (plant) where x.plant::text = 'FERN';
select count(*) from (select plant from bed except select name from plant) x;
select (select b.plant::text || n from plant p where p.name = b.plant) s, count(*)
    from bed b group by 1 order by 1;
update plant set name = 'FeRn' where name = 'fern';
delete from plant where name = 'iris';
select plant::text, count(*) from bed group by 1 order by 1;

-- A text key is compared as text.
create table code (c text primary key);
create table coded (c citext references code on delete cascade);
create table wrong (name text references plant);
insert into code values ('a'), ('A'), ('B');
insert into coded values ('a'), ('A');
insert into coded values ('b');
delete from code where c = 'a';
select * from coded;
drop table coded;
insert into code values ('b');
\set VERBOSITY sqlstate
alter table code alter c type citext;
\set VERBOSITY default
delete from code where c = 'b';
create index on code (c varchar_pattern_ops);
alter table code alter c type citext;
select * from code where c = 'b';
alter table code alter c type text;
select * from code where c = 'b';

create table seed (name citext) partition by list (name);
create table seed_a partition of seed for values in ('Ash');
create table seed_b partition of seed default partition by hash (name);
create table seed_0 partition of seed_b for values with (modulus 2, remainder 0);
create table seed_1 partition of seed_b for values with (modulus 2, remainder 1);
insert into seed values ('ASH'), ('Elm'), ('ELM'), ('Oak'), ('oak'), ('Yew'), ('Fir');
select tableoid::regclass, name from seed order by name::text;
select count(*) from seed where name in ('ash', 'elm');

-- A collation decides the order.
select string_agg(w, ' ' order by w collate "en-x-icu", n), max(w collate "en-x-icu"),
    count(*) filter (where w collate "en-x-icu" like 'É%')
    from unnest('{Z,éa,B,b,B,a,Y,m}'::citext[]) with ordinality x (w, n);
