-- LISTEN and NOTIFY as far as a script can see them. psql prints the sender's
-- pid with a notification, so delivery is tested in regress/clients/notify.py.
select * from pg_listening_channels();
listen news;
listen "Mixed Case";
listen news;
select * from pg_listening_channels() order by 1;
-- Subscriptions change at COMMIT, in their order.
begin;
unlisten *;
listen later;
select * from pg_listening_channels() order by 1;
rollback;
select * from pg_listening_channels() order by 1;
begin;
unlisten news;
savepoint s;
listen undone;
unlisten "Mixed Case";
rollback to s;
listen kept;
commit;
select * from pg_listening_channels() order by 1;
begin;
listen failed;
select 1 / 0;
commit;
unlisten never_listened;
select * from pg_listening_channels() order by 1;
discard all;
select count(*) from pg_listening_channels();
-- Limits.
notify unheard;
notify unheard, 'payload';
select pg_notify('unheard', null);
select pg_notify(null, 'x');
select pg_notify('', 'x');
select pg_notify(repeat('c', 63), repeat('p', 7999));
select pg_notify(repeat('c', 64), 'x');
select pg_notify('c', repeat('p', 8000));
begin read only;
notify unheard;
commit;
select pg_notification_queue_usage();
