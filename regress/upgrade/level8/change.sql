-- Leaves old row versions, tombstones and a replaced sample.
update ticket set fare = fare + 1000 where fare % 4 = 0;
delete from ticket where fare % 9 = 0;
update chart set drawing = 'revised ' || drawing where id = 1;
delete from chart where id = 2;
insert into tide values ('port 1', to_timestamp(1500000600), -3);
insert into logbook values (3, 'Fog lifted', '{}', '{}');
