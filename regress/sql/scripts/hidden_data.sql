-- skaidb: neither EXPLAIN nor a temporary type gives a role more than its privileges
create role sql_guesser;
create table card (id int primary key, owner text, pin int, code text, j jsonb, a int[]);
insert into card select i, 'bank', 4711, 'secret', '{"pin": 4711}', '{4711}' from generate_series(1, 500) i;
insert into card select i, 'sql_guesser', i, 'c' || i, '{}', '{}' from generate_series(501, 1000) i;
create index on card using gin (j);
create index on card ((pin + 0));
create table holder (code text primary key);
insert into holder select 'c' || i from generate_series(1, 3000) i;
create view mine with (security_barrier) as select * from card where owner = current_user;
create view held as select id from card join holder using (code);
create schema closed;
create function closed.code() returns text stable language plpgsql as $$ begin return 'secret'; end $$;
create view coded as select id from card where code = closed.code();
analyze card, holder;
create function plan(query text) returns setof text language plpgsql
    as $$ begin return query execute 'explain (analyze, timing off, summary off) ' || query; end $$;
-- The conditions whose plan tells a right guess from a wrong one.
create function leaks(relation text) returns setof text language sql as $$
    select test from unnest(array['pin = %s', 'pin >= %s', 'pin + 0 = %s', 'j @> ''{"pin": %s}''',
        'a @> ''{%s}''', 'pin::text like ''%s''']) test
    where (select count(distinct array(select replace(line, guess, '')
               from plan(format('select id from %s where ' || test, relation, guess)) line))
           from unnest(array['4711', '4712']) guess) > 1 $$;
select count(*) from leaks('card');

grant select on mine, held, coded to sql_guesser;
set role sql_guesser;
select leaks('mine');
explain (analyze, timing off, summary off, costs off) select * from held where id = 1;
explain (costs off) table coded;
reset role;

grant select, update on card, holder to sql_guesser;
alter table card enable row level security;
create policy p on card using (exists (select from holder h where h.code = card.code));
set role sql_guesser;
select leaks('card');
explain (analyze, timing off, summary off, costs off) select * from card where id = 1;
explain (analyze, timing off, summary off, costs off, format json) select count(*) from mine;
explain (analyze, timing off, summary off, costs off) update card set pin = pin + 1 where id in (1, 501) returning id;
select pin from card where id = 501;
reset role;

-- The path does not list pg_temp.
create function definer() returns text security definer set search_path = ''
    language plpgsql as $$ begin return '<a/>'::xml; end $$;
set role sql_guesser;
create domain pg_temp.xml as text check (false);
select definer();
discard temp;
reset role;
drop owned by sql_guesser;
drop role sql_guesser;
