-- skaidb: score() depends on no row that the caller cannot read.
create role scoring_reader;
create table memo (id int primary key, visible bool, body text);
create search index on memo (body);
insert into memo values (1, true, 'common'), (2, true, 'rare');
insert into memo select i, false, 'common' from generate_series(3, 20) i;
create view open_memo as select id, body from memo;
create view shielded with (security_barrier) as select id, body from memo where visible;
create view shielded_scores with (security_barrier) as
    select id, score() from memo where visible and match(body, 'common rare');
create view filtered as select id, body from memo where visible;
create view above as select * from filtered;
create view joined as select id, body from memo join (values (1), (2)) v (id) using (id);
grant select on filtered, above, joined, open_memo, shielded, shielded_scores to scoring_reader;
prepare of_table as select id, round(score()::numeric, 3) from memo
    where match(body, 'common rare') and id < 3 order by id;
execute of_table;
select id, round(score::numeric, 3) from shielded_scores order by id;

-- A view hides the statistics, unless it merely lists columns.
set role scoring_reader;
select id, round(score()::numeric, 3) from shielded
    where match(body, 'common rare') order by id;
select id, round(score::numeric, 3) from shielded_scores order by id;
select id, round(score()::numeric, 3) from filtered
    where match(body, 'common rare') order by id;
select id, round(score()::numeric, 3) from above
    where match(body, 'common rare') order by id;
select id, round(score()::numeric, 3) from joined
    where match(body, 'common rare') order by id;
select id, round(score()::numeric, 3) from open_memo
    where match(body, 'common rare') and id < 3 order by id;
reset role;

-- Privileges on the searched columns show all their values.
grant select (id, body) on memo to scoring_reader;
set role scoring_reader;
execute of_table;
reset role;

-- Under a policy, changes of hidden rows change no score.
alter table memo enable row level security;
create policy shown on memo using (visible);
set role scoring_reader;
execute of_table;
reset role;
update memo set body = 'rare and much longer' where not visible;
set role scoring_reader;
execute of_table;
select id, round(s::numeric, 3) from (select id, score() s from memo
    where search('common rare') order by score() desc limit 5) best order by id;
reset role;
execute of_table;

-- The policies of a view's owner count too.
create role scoring_owner;
grant select on memo to scoring_owner;
alter view open_memo owner to scoring_owner;
set role scoring_reader;
select id, round(score()::numeric, 3) from open_memo
    where match(body, 'common rare') order by id;
reset role;
drop table memo cascade;
drop role scoring_reader, scoring_owner;
