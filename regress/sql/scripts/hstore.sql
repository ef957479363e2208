-- hstore: input, operators, conversions, subscripts and indexes.
create extension hstore;
select t::hstore from unnest(array['', ' ', 'bb=>1,c => 2 ,', 'k=>1,k=>2', 'a,b=>=c', 'k=>,',
    'k=>nUll, l=>"NULL", null=>""', '"a \"b"=>\\\ x', 'é=>a"b']) t;
create function refusal(t text) returns text language plpgsql as $$
begin return t::hstore; exception when others then return sqlerrm; end $$;
select t, refusal(t) from unnest(array['k', 'k=', 'k=>', 'k= >v', '=>v', 'k=>v é', '"k=>v',
    'k=>v\', 'k l=>v', 'k=>"v"w']) t;
\set h '$$size=>3, hue=>red, note=>NULL$$::hstore'
select :h -> 'hue', :h -> 'x', :h -> '{{hue,x},{NULL,size}}'::text[], (:h)['size'], (:h)[1],
    slice(:h, '{note,x,note}'), hstore_send('a=>b,c=>NULL');
select :h ? 'note', defined(:h, 'note'), :h ?| '{x,hue}', :h ?& '{x,hue}', :h ?& '{NULL}', :h ?| '{}',
    :h @> 'note=>NULL', :h @> 'note=>""', '' <@ :h, :h = 'note=>NULL,size=>3,hue=>red';
select :h - 'hue'::text, :h - array['hue', 'size'], :h - 'hue=>red,size=>4', :h || 'hue=>tan,a=>b';
select akeys(:h), avals(:h), %% :h, %# :h, %# ''::hstore;
select skeys(:h), svals(:h), each(:h);
select * from each(:h);
select hstore('a', null), hstore(null, 'a'), hstore('a=>b'), hstore(array['a', 'b'], null),
    hstore(array['a', 'b'], array['1', '2']), array['a', '1']::hstore, hstore('{{a,1},{b,2}}'::text[]);
select hstore(array['a']);
select hstore(array[null, 'a']);
select hstore(array['a'], array['1', '2']);
select hstore('{{a,b,c}}'::text[]);
select (:h)['a']['b'];
select h from unnest(array['b=>a', 'a=>NULL', 'a=>""', 'ab=>c', 'a=>bc', '', 'a=>b,c=>""']::hstore[]) h
    order by h using #>#;
select :h::json, :h::jsonb, to_json(array[:h]), jsonb_build_object('h', :h);
select hstore_to_json_loose(h), hstore_to_jsonb_loose(h)
    from hstore('a=>t, b=>true, c=>-1.5e2, d=>007, e=>"1 ", f=>f') h;

create domain positive as int check (value > 0);
create type pot as (size positive, hue varchar(3), made date);
select hstore(row(1, true)), hstore(null::pot), populate_record(null::pot, :h),
    (2, 'tan', '2020-01-02')::pot #= 'hue=>NULL', row(1, 2) #= 'f2=>5';
select * from populate_record(null::pot, 'made=>2021-02-03');
select null::pot #= 'size=>0';
select null::pot #= 'hue=>green';
select populate_record(1, 'a=>b');

create table item (id int primary key, h hstore default '');
insert into item select i, hstore('k' || i % 50, (i % 3)::text) || hstore('id', i::text)
    from generate_series(1, 600) i;
insert into item values (0, null), (-1, default), (-2, 'k1=>NULL');
create view found as select
    (select count(*) from item where h ? 'k1') has,
    (select count(*) from item where h ?| '{k1,k2,NULL}') has_any,
    (select count(*) from item where h ?& '{k1,id}') has_all,
    (select count(*) from item where h ?& '{}') has_none,
    (select count(*) from item where h @> 'k1=>1') contains,
    (select count(*) from item where 'k1=>NULL' <@ h) has_null,
    (select count(*) from item where h @> '') has_empty,
    (select count(*) from item where h <@ 'k1=>NULL') contained;
table found;
set enable_seqscan = off;
create index by_h on item using gist (h gist_hstore_ops (siglen = 32));
table found;
drop index by_h;
create index by_h on item using gin (h);
create unique index on item ((h -> 'id'));
create unique index on item (h);
table found;
update item set h['k1'] = '1', h['z'] = null where id in (0, 2);
select id, h from item where h ? 'z' order by id;
select id from item where h -> 'id' = '7' or h = '' order by id;
\set VERBOSITY terse
update item set h['id'] = 8 where id = 7;
\set VERBOSITY default
update item set h[null] = 'x' where id = 7;
insert into item (id, h['a']) values (-3, 'b') returning h;
insert into item values (-4, 'a=>b');

create table doc (id int primary key, title text, h hstore);
create function audit() returns trigger language plpgsql as $$
declare changed hstore := hstore(new) - hstore(old);
begin
    changed['by'] := tg_op;
    raise notice '%', changed;
    return new #= hstore('title', upper(new.title));
end $$;
create trigger audit before update on doc for each row execute function audit();
insert into doc values (1, 'a', hstore('long', repeat('xy', 600000)));
update doc set title = 'b' returning title, length(h -> 'long');
select id from doc where h ? 'long';
