-- What an upgrade keeps and a restore does not: statistics and the slots' changes.
\set QUIET on
\pset tuples_only on
\connect harbour
select most_common_vals from pg_stats where tablename = 'crate' and attname = 'goods';
select data from pg_logical_slot_peek_changes('clerk', null, null, 'include-xids', 'off');
select chr(get_byte(data, 0)), encode(substr(data, 6), 'escape')
    from pg_logical_slot_peek_binary_changes('board', null, null,
        'proto_version', '1', 'publication_names', 'board')
    where chr(get_byte(data, 0)) in ('I', 'U', 'D');
