-- A function that casts its argument to text is as immutable as that cast.
create table bill (series text, nr int, day date, share float8);
create unique index on bill ((series || nr)) where nr || '' <> '0';
create index on bill (quote_literal(nr), quote_nullable(nr));
create index on bill ((series || day));
create table by_text (nr int) partition by list (('n' || nr));
create table by_text_1 partition of by_text for values in ('n1');
insert into by_text values (1);
select * from by_text where 'n' || nr = 'n1' order by nr;
insert into bill values ('a1', 1, null, 0.1::float8 + 0.2);
insert into bill values ('a', 11) on conflict ((series || nr)) where nr || '' <> '0' do nothing;
select series from bill where series || nr = 'a11' order by 1;
set extra_float_digits = 0;
select count(*) from bill where series || share = 'a10.3';

-- A condition that only the gateway evaluates protects a later one.
insert into bill values ('7', 2);
select nr from bill where concat(series) ~ '^\d+$' and series::int > 5 order by nr;
select nr from bill where concat(series) <> '' and series::int > 5 order by nr;

-- JSON functions apply a user's cast at any depth.
create type tone as enum ('low', 'high');
create function tone_json(tone) returns json language plpgsql stable as
    $$begin return json_build_array($1::text, (select count(*) from bill)); end$$;
create cast (tone as json) with function tone_json;
create table chord as select 'low'::tone t, array['high', null]::tone[] more;
select to_json(t), to_jsonb(more), row_to_json(chord), jsonb_build_object('t', t) from chord order by t;
select json_agg(t), jsonb_object_agg('k', t) from chord;
update bill set series = (select to_json(t) from chord) where nr = 2 returning series;
