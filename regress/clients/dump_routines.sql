-- Routines, triggers, partitions, policies and views that a dump has to carry.
create schema app;
create table app.event (id int, at date, owner name default current_user, note text,
	primary key (id, at), check (id > 0)) partition by range (at);
create table app.event_2025 partition of app.event for values from ('2025-01-01') to ('2026-01-01');
create table app.event_rest partition of app.event default;
create index on app.event (note);
create table app.remark (id int, at date, foreign key (id, at) references app.event);
create table app.thing (n int default 1 check (n > 0), s text, check (n < 5) no inherit);
create table app.tool (s text not null, size int) inherits (app.thing);
insert into app.tool values (7, 'saw', 2);
create table app.audit (what text, n int);
create function app.twice(n int, by int default 2) returns int language sql immutable strict
	return n * by;
create function app.notes(variadic ids int[]) returns table (id int, note text)
	language sql stable security definer set search_path = app
	as 'select id, note from event where id = any (ids) order by 1';
create procedure app.forget(inout n int) language plpgsql as $$
begin delete from app.audit where audit.n = forget.n; n := 0; end $$;
create function app.remember() returns trigger language plpgsql as $$
begin insert into app.audit values (tg_argv[0], new.id); return new; end $$;
create aggregate app.product(int) (sfunc = app.twice, stype = int, initcond = '1');
create trigger remember after insert or update of note on app.event
	for each row when (new.id < 100) execute function app.remember('it''s new');
create table app.doc (id int primary key check (app.twice(id) < 50), owner name);
create constraint trigger late after insert on app.doc deferrable initially deferred
	for each row execute function app.remember('doc');
alter table app.doc disable trigger late;
alter table app.doc enable row level security;
create policy own on app.doc using (owner = current_user) with check (id > 0);
create view app.small as select id, app.twice(id) from app.doc where id < 10 with check option;
insert into app.event (id, at, note) values (1, '2025-06-01', 'a'), (2, '2030-01-01', 'b');
create materialized view app.total as select count(*) from app.event;
comment on function app.twice is 'a function';
comment on trigger late on app.doc is 'a trigger';
comment on policy own on app.doc is 'a policy';
revoke execute on function app.notes from public;

create type signal as enum ('stop', 'go');
create function signal_is(signal, text) returns bool stable return $1::text = $2;
create function signal_of(int) returns signal immutable return 'go'::signal;
create operator === (leftarg = signal, rightarg = text, function = signal_is, restrict = eqsel);
create operator <-> (leftarg = int, rightarg = int, function = int4pl, commutator = <->);
create cast (int as signal) with function signal_of as implicit;
create cast (varchar as signal) with inout as assignment;
comment on cast (varchar as signal) is 'for drivers';
create view signals as select (1 <-> 2) === 'go'::text as go;
create function on_rewrite() returns event_trigger language plpgsql as 'begin end';
create event trigger on_rewrite on table_rewrite when tag in ('ALTER TYPE')
    execute function on_rewrite();
alter event trigger on_rewrite enable always;
