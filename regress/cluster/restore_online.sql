-- For restore_online.py, after the schema of regress/upgrade/level8: objects that
-- have ids or OIDs inside their values, keys, bounds and expressions.
create type grade as enum ('low', 'high');
alter type grade add value 'mid' before 'high';
create type grades as range (subtype = grade);
create type mark as (g grade, more grade[], place regclass);
create domain good as grade default 'mid' check (value <> 'low');
create table nested (k mark primary key, r grades unique, m grades_multirange,
    ms mark[], d good, ds good[], b buoy, t regtype, p regprocedure, o regrole,
    s regnamespace, c regclass[], n information_schema.cardinal_number, gone mark);
insert into nested select (g, array[g, null], 'ship')::mark, grades('low', g, '[]'),
    '{[low,mid)}', array[[(g, '{}', 'ship_pkey')::mark]], 'high', '{mid}', row(6)::buoy,
    'mark[]', 'with_tax(int, int)', 'crew', 'office', '{nested, mark, pg_class}', 1, '(low,,)'
    from unnest(enum_range(null::grade)) g;
alter table nested drop gone, add late grade[] default '{high}';
create index on nested (((k).g)) where (k).more <> '{low}';
create unique index on nested ((array[(k).g, 'mid']));
create global index on nested (ms);
create index on nested using gin (late);
create index on nested using gist (r);
create statistics nested_stats on d, ((k).g) from nested;
alter table nested cluster on nested_pkey;
create table nested_child (k mark references nested, r grades references nested (r));
insert into nested_child select k, r from nested;

create table hashed (k grade[], n int) partition by hash (k);
create table hashed_0 partition of hashed for values with (modulus 2, remainder 0);
create table hashed_1 (n int primary key, k grade[]);
alter table hashed attach partition hashed_1 for values with (modulus 2, remainder 1);
insert into hashed select array_fill('mid'::grade, array[n]), n from generate_series(1, 40) n;
create table listed (k grade[], ship int references ship, check (ship > 0)) partition by list (k);
create table listed_low partition of listed for values in ('{low,mid}', null);
create table listed_rest partition of listed default partition by range ((k[1]));
create table listed_mid partition of listed_rest for values from ('mid') to (maxvalue);
insert into listed values ('{low,mid}', 1), ('{high}', 2), (null, null);

create table freight (weight int check (weight > 0));
create table crate (label text) inherits (freight);
insert into crate values (3, 'tea');

create type line as (g grade, words text);
create table scroll (id serial primary key, lines line[], plain text);
create unique index on scroll (md5(plain));
truncate scroll restart identity;
insert into scroll (lines, plain) select array_agg(('mid', md5(n::text))::line),
    string_agg(md5(n::text), '') from generate_series(1, 6000) n group by n % 2;
create timeseries table graded (g grade, ts timestamptz, l line, series key (g));
insert into graded select 'mid', to_timestamp(n), ('low', 'first')::line from generate_series(1, 99) n;
insert into graded values ('mid', to_timestamp(60), '(mid,replaced)');
insert into graded select 'mid', to_timestamp(n), ('high', 'last')::line from generate_series(50, 70) n;
create table anything (primary key (k));
insert into anything (k, v) values (1, 2.50);
insert into anything (k, v, w) values ('x'::text, true, array['ship'::regclass]);
create unique index on anything (v);

create function worse(g grade) returns grade immutable language plpgsql as 'begin return enum_first(g); end';
create table jetty (g grade, during int4range, exclude using gist (during with &&), exclude (g with =));
create index on jetty (worse(g));
insert into jetty values ('mid', '[1,3)'), ('high', '[3,5)');
create function better(a grade, b grade default 'low') returns grade strict return greatest(a, b);
create aggregate best(grade) (sfunc = better, stype = grade, combinefunc = better);
create function size_of(s scroll) returns int begin atomic select length(s.plain); end;
create view summary as select best((k).g), 'mid'::postgres.public.grade, 'ship'::regclass,
    postgres.public.better('high'), (select sum(size_of(x)) from postgres.public.scroll x)
    from nested;
alter type grade rename value 'low' to 'poor';
create trigger poor before update of d on nested for each row when (new.d = 'mid')
    execute function veto();
create policy sailing on nested to purser using (exists (select from ship where ship.id = nested.n));
alter view summary owner to purser;
grant select on nested, scroll to purser;
comment on type grade is 'ordered';
alter role purser in database postgres set work_mem = '5MB';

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
