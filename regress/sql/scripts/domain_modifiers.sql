-- Text that is read with the type modifier of a domain or column
\set VERBOSITY terse
\pset format unaligned
\pset tuples_only
create domain days as interval day;
create domain periods as days[];
create domain plain_periods as interval day[];
create domain price as numeric(4, 1);
create type pair as (one days, many days[], plain interval day[]);
create type stay as range (subtype = days);
create type prices as range (subtype = price);
select '3'::days, '{3,NULL}'::days[], '{3}'::periods, '{3}'::plain_periods, '{3}'::interval day[], array['3']::days[];
select '3'::text::days, '{3}'::varchar::days[], '{3}'::text[]::days[];
select '(3,{3},{3})'::pair, row('3', '{3}', '{3}')::pair;
select '[3,4)'::stay, stay('3', '4'), '{[3,4)}'::stay_multirange, '[1.26,2)'::prices, prices(1.26, 2);
select '[1,12345)'::prices;
select * from json_populate_record(null::pair, '{"one": 3, "many": [3], "plain": "{3}"}');
create table t (id int, one days default '2', many days[] default '{2}', i interval day, plain interval day[], p pair,
  g days[] generated always as ('{6}') stored, check (many <> '{9}'));
insert into t (id) values (1);
insert into t values (2, '3', '{3}', '3', '{3}'), (3, '4', '{4}', '4', '{4}');
insert into t (id, many) select 4, '{4}';
insert into t (id, many) values (0, '{9}');
copy t from stdin;
5	5	{5}	5	{5}	(5,{5},{5})
\.
update t set many[2] = '7', many[3:3] = '{8}', p.many = '{9}' where id = 3;
prepare inferred as insert into t values (6, $1, $2, $3);
execute inferred('6', '{6}', '6');
select * from t order by id;
prepare declared (days, days[], price) as select $1, $2, $3;
execute declared('6', '{6}', 1.26);
select many || '{1}', array_cat(many, '{1}'), coalesce(nullif(many, '{3}'), '{1}'), many in ('{3}', '{4}') from t where many = '{3}';
select many from t where id = 1 union all select '{1}' order by 1;
select '{1.3}'::price[] = '{1.26}';
create view v as select '{3}'::days[] as a, id from t where many @> '{5}';
select * from v;
select regexp_matches(pg_get_viewdef('v'), '{.*?}', 'g');
select substring(pg_get_expr(adbin, adrelid), '''.*''') from pg_attrdef where adrelid = 't'::regclass order by adnum;
create function f(a days[], b days[] default '{2}', c days default '3') returns days[] language sql as 'select a || b || c';
select f('{1}');
select regexp_matches(pg_get_function_arguments('f'::regproc), '''.*?''', 'g');
do $$ declare a days := '3'; b days[] := '{3}'; c interval day := '3'; p pair; begin
  raise notice '% % %', a, b, c;
  a := '4'; b := '{4}'; c := '4'; raise notice '% % %', a, b, c;
  p.one := '6'; p.many := '{6}'; p.many[2] := '7'; p.plain := '{6}'; raise notice '%', p;
  a := 5; b := '{5}'::text; c := 5; raise notice '% % %', a, b, c;
end $$;
create table parts (k days[]) partition by list (k);
create table part partition of parts for values in ('{3}');
insert into parts values ('{3 days}');
