-- The collations of casts to domains, and of parameters of domains
\set VERBOSITY terse
\pset format unaligned
create domain label as name;
create domain plain as text;
create domain german as text collate "de-x-icu";
create table t (de text collate "de-x-icu", c text collate "C", p plain collate "de-x-icu", g german);
insert into t values ('ä', 'ä', 'ä', 'ä');
select de::label < 'b', upper(de::label), upper(de::name), de::plain < 'b', (array[de]::label[])[1] < 'b' from t;
select (c collate "de-x-icu")::label < 'b', lower(c collate "de-x-icu")::label < 'b', lower(de collate "C")::german < 'b' from t;
create view v as select upper(de::label) from t;
alter table t add u text generated always as (upper(de::label)) stored, add check (de::label > 'b');
create index on t (upper(de::label));
alter table t rename de to d;
update t set d = d returning u;
select v.* from v, t where upper(d::label) = 'ä';
create function of_plain(x plain) returns text language sql as 'select upper(x) || upper($1)';
create function of_german(x german, y text) returns text language sql as 'select upper(x) || upper(y)';
create function of_label(x label) returns text language sql as 'select upper(x)';
create function of_any(x anyelement) returns text language sql as 'select upper(x)';
create function of_many(variadic x plain[]) returns text language sql as 'select upper(x[1])';
create function in_plpgsql(x plain) returns text language plpgsql as 'begin return upper(x); end';
create function standard(x plain) returns text return upper(x);
select of_plain(d), of_plain(c), of_plain(p), of_plain(g), of_plain(c collate "de-x-icu"), of_plain('ä') from t;
select of_german(c, 'ä'), of_german(g, 'ä'), of_german('ä', 'ä'), of_german(g collate "C", 'ä') from t;
create function german_plpgsql(x german) returns text language plpgsql as 'begin return upper(x); end';
select of_german(g collate "default", 'ä'), german_plpgsql(g collate "default"), german_plpgsql(c) from t;
select of_label(d), of_label(d) < 'b', of_plain(d) < 'b', of_any(p), of_any(g), of_many(d) from t;
create function of_texts(variadic x text[]) returns text language sql as 'select upper(x[2])';
select of_texts(d, 'ä'), of_texts(c, 'ä') from t;
select in_plpgsql(d), in_plpgsql(c), in_plpgsql(p), standard(d), standard(p) from t;
