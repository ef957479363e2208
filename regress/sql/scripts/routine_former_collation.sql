-- skaidb: routines that were created for an earlier release
-- An older standard body takes the collation of its call. Its index stays right if it is defined again.
set skaidb.compatibility_level = 10;
create function early(x text) returns bool immutable return x < 'a';
reset skaidb.compatibility_level;
create table words (w text collate "en-x-icu");
create index on words (early(w));
insert into words values ('B');
create or replace function early(x text) returns bool immutable return x < 'a';
select w, early(w) from words where early(w) = false;
