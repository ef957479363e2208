-- pg_get_serial_sequence accepts the columns of every kind of relation.
create table sl_ticket (id serial primary key, note text);
create view sl_open as select id, note as remark from sl_ticket;
create type sl_pair as (a int, b int);
select attrelid::regclass::text as relation, attname, pg_get_serial_sequence(attrelid::regclass::text, attname)
from pg_attribute
where attrelid in ('sl_ticket'::regclass, 'sl_open'::regclass, 'sl_pair'::regclass) and attnum > 0
order by 1, 2;
select pg_get_serial_sequence('pg_class', 'relname'), pg_get_serial_sequence('pg_tables', 'tablename');
select pg_get_serial_sequence('sl_ticket_id_seq', 'last_value');
select pg_get_serial_sequence('sl_ticket_pkey', 'id');
-- An error names the relation without its schema.
select pg_get_serial_sequence('"public"."sl_open"', 'note');
select pg_get_serial_sequence('public.sl_ticket', 'remark');
drop view sl_open;
drop table sl_ticket;
drop type sl_pair;
