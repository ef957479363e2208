-- skaidb: the comments in which a dump carries what PostgreSQL lacks
create table placed (a int /* skaidb: replication=1 distribute_by=b%2Cc witness=false */, "b,c" int, primary key ("b,c", a));
create index on placed (a) /* skaidb: global=true */;
select reloptions from pg_class where relname = 'placed';
select pg_get_indexdef('placed_a_idx'::regclass);
create table loose (id text /* skaidb: open=id constraint=its_key untyped=id */ not null, size int);
insert into loose (id, size, more) values (1, 2, 'x');
describe loose;
alter table loose add constraint its_key primary key (id);
alter table loose add constraint its_key primary key (size);

-- Only a comment counts, and only one of this form.
create table plain (a text default '/* skaidb: nonsense */' /* skaidb is here: nonsense */);
create table bad (a int /* skaidb: nonsense */);
create table bad (a int /* skaidb: nonsense=1 */);
create table bad (a int /* skaidb: replication= */);
create table bad (a int /* skaidb: nodes=%4 */);
create table bad (a int /* skaidb: nodes=%00 */);
create table bad (a int /* skaidb: nodes=%FF */);
create table bad (a int /* skaidb: open=a open=a */);
create table bad (a int /* skaidb: untyped=a */);
create table bad (a int /* skaidb: replication=1 */) with (replication = 1);
create table bad /* skaidb: open=a */ as select 1 as a;
create index on plain (a) /* skaidb: global=perhaps */;
drop table placed, loose, plain;
