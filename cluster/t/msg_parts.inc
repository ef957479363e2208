/* The lists and messages that the samples in msg_samples.inc point to. */
static struct cl_cond conds[] = {{CL_COND_ABSENT, {"k", 1}, 0},
    {CL_COND_STAMP, {"kk", 2}, 0x0102030405060708}};
static struct cl_write writes[] = {{CL_WRITE_PUT, {"k", 1}, {"vvv", 3}},
    {CL_WRITE_DELETE, {"kk", 2}, {NULL, 0}}};
static struct cl_row rows[] = {{{"k", 1}, {"v", 1}}, {{"kk", 2}, {NULL, 0}}};
static struct cl_point points[] = {{1, 2, 3, {"k", 1}}};
static struct cl_slot_ref slots[] = {{0x0102, 3}, {4, 0x05060708}};
static struct cl_column_ref columns[] = {{1}, {7}};
static struct cl_table_count tables[] = {{16384, 5, 6}};
static struct cl_object_change objects[] = {
    {8, 16384, 5, 6, 0, {"o", 1}}, {8, 16385, 7, 8, 1, {NULL, 0}}};
static struct cl_promise promises[] = {{1, 2, 3, 4}};
static struct cl_group_at elsewhere[] = {{1, 2, 3, 4}, {1, 5, 6, 0}};
static struct cl_append_head heads[] = {
    {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 1, 2}};
static struct cl_append_entry entries[] = {{{"ee", 2}}, {{NULL, 0}}};
static struct cl_append_ack acks[] = {
    {CL_APPEND_GAP, 1, 2, 3, 4, 5, 6, 7, 8, 9}};
static struct cl_group_index indexes[] = {{1, 2, 3, 5, 4}};
static struct cl_group_ballot ballots[] = {{1, 2, 3, 4, 5, 6}};
static struct cl_member_seen seen[] = {{2, 3, 4, 5, 6, 7}};
static struct cl_group_info group_infos[] = {
    {1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 1, {"\x0b\0\0\0", 4}, 12, 13}};
static struct cl_table_digest digest_list[] = {{16384, 5, 0x0102030405060708}};

static const struct cl_hello hello = {.cluster = {"0123456789abcdef", 16},
    .role = CL_PEER_GATEWAY,
    .id = 2,
    .incarnation = 3,
    .format_min = 1,
    .format_max = 4,
    .level = 5,
    .nonce = {"n", 1},
    .life = {"l", 1}};
static const struct cl_welcome welcome = {.cluster = {"0123456789abcdef", 16},
    .id = 2,
    .incarnation = 3,
    .format = 1,
    .level = 5,
    .nonce = {"n", 1},
    .proof = {"p", 1},
    .life = {"l", 1}};
static const struct cl_prove prove = {.proof = {"p", 1}};
static const struct cl_ready ready = {.catalog = 258};
static const struct cl_fail fail = {.sqlstate = {"57P03", 5},
    .message = {"m", 1},
    .detail = {"d", 1},
    .hint = {"h", 1},
    .proposed = 1};
static const struct cl_ping ping = {.sent = 1};
static const struct cl_pong pong = {.sent = 2};
static const struct cl_join join = {.token = {"0123456789abcdef", 16},
    .alias = {"a", 1},
    .addr = {"h:1", 3},
    .zone = {"z", 1},
    .level = 1,
    .incarnation = 2,
    .how = CL_JOIN_INVITED};
static const struct cl_mirrored_get mirrored_get = {.unused = 0};
static const struct cl_mirrored mirrored = {.upto = 3};
static const struct cl_committed_get committed_get = {
    .groups = elsewhere, .n_groups = 2};
static struct cl_group_told told[] = {
    {CL_TOLD_COMMITTED, 7}, {CL_TOLD_EMPTY, 0}};
static const struct cl_committed committed = {.groups = told, .n_groups = 2};
static const struct cl_reclaim reclaim = {.table = 7};
static const struct cl_reclaimed reclaimed = {
    .groups = 1, .kept = 2, .rows = 3, .bytes = 4};
static const struct cl_invite invite = {
    .addr = {"h:1", 3}, .alias = {"b", 1}, .seeds = {"a:1,c:2", 7}};
static const struct cl_joined joined = {
    .cluster = {"0123456789abcdef", 16}, .member = 2};
static const struct cl_catalog_get catalog_get = {.since = 1,
    .version = 2,
    .after_kind = 8,
    .after_id = 3,
    .wait_us = 1000000};
static const struct cl_catalog_page catalog_page = {
    .version = 9, .full = 1, .more = 0, .objects = objects, .n_objects = 2};
static const struct cl_propose propose = {.placement = 1,
    .slot = 2,
    .epoch = 3,
    .session = {"0123456789abcdef", 16},
    .sequence = 4,
    .send = 1,
    .deadline = 5,
    .answered = 6,
    .conds = conds,
    .n_conds = 2,
    .writes = writes,
    .n_writes = 2};
static const struct cl_proposed proposed = {.outcome = CL_FALSE,
    .reason = 0,
    .leader = 7,
    .stamp = 1,
    .index = 2,
    .failed = 3,
    .rows = rows,
    .n_rows = 2};
static const struct cl_read read_msg = {
    .consistency = CL_ALL, .points = points, .n_points = 1};
static const struct cl_rows rows_msg = {.reason = CL_REFUSE_LEADER,
    .elsewhere = elsewhere,
    .n_elsewhere = 2,
    .rows = rows,
    .n_rows = 2};
static const struct cl_scan scan = {.consistency = CL_ONE,
    .placement = 1,
    .slots = slots,
    .n_slots = 2,
    .table = 16384,
    .start = {"a", 1},
    .end = {"b", 1},
    .flags = CL_SCAN_ORDERED | CL_SCAN_SOME,
    .filter = {"f", 1},
    .columns = columns,
    .n_columns = 2,
    .limit = 10,
    .bytes = 65536,
    .after = {"k", 1}};
static const struct cl_page page = {.reason = 0,
    .elsewhere = elsewhere,
    .n_elsewhere = 1,
    .done = 1,
    .resume = {"r", 1},
    .count = 2,
    .scanned = 3,
    .rows = rows,
    .n_rows = 2};
static const struct cl_scan_more scan_more = {
    .resume = {"r", 1}, .scan = {"s", 1}};
static const struct cl_scan_index scan_index = {
    .index = 16385, .resume = {"r", 1}, .scan = {"s", 1}};
static struct cl_key_range among[] = {
    {{"a", 1}, {"b", 1}}, {{"c", 1}, {"", 0}}};
static const struct cl_scan_among scan_among = {.index = 16385,
    .resume = {"r", 1},
    .scan = {"s", 1},
    .ranges = among,
    .n_ranges = 2};
static struct cl_index_range candidates[] = {{16386, {"d", 1}, {"", 0}}};
static const struct cl_scan_plan scan_plan = {.index = 16385,
    .resume = {"r", 1},
    .scan = {"s", 1},
    .ranges = among,
    .n_ranges = 1,
    .candidates = candidates,
    .n_candidates = 1,
    .program = {"p", 1}};
static const struct cl_scan_terms scan_terms = {.index = 16385,
    .resume = {"r", 1},
    .scan = {"s", 1},
    .ranges = among,
    .n_ranges = 1,
    .request = {"q", 1},
    .program = {"p", 1}};
static const struct cl_read_within read_within = {.txn_placement = 4,
    .txn_slot = 5,
    .txn_epoch = 6,
    .txn_stamp = 7,
    .txn_member = 12,
    .age = 8,
    .kind = CL_MSG_READ,
    .read = {"r", 1}};
static const struct cl_counts_get counts_get = {.table = 16384};
static const struct cl_counts_get counts_after = {.after = 16384};
static const struct cl_counts_get counts_planned = {.for_planner = 1};
static const struct cl_counts counts_uncached = {.uncached = 100};
static const struct cl_counts counts = {.tables = tables, .n_tables = 1};
static const struct cl_status_get status_get = {.brief = 0};
static const struct cl_status status = {.json = {"{}", 2}};
static const struct cl_vote vote = {.placement = 1,
    .slot = 2,
    .epoch = 3,
    .round = 4,
    .member = 5,
    .incarnation = 6,
    .last = 7,
    .last_round = 8,
    .last_member = 9,
    .last_incarnation = 10,
    .promises = promises,
    .n_promises = 1};
static const struct cl_voted voted = {
    .granted = 1, .round = 2, .member = 3, .incarnation = 4, .leader = 5};
static const struct cl_append append = {
    .groups = heads, .n_groups = 1, .entries = entries, .n_entries = 2};
static const struct cl_appended appended = {.acks = acks, .n_acks = 1};
static const struct cl_beat beat = {.incarnation = 1,
    .sent = 2,
    .deaf_us = 9,
    .lost_of = 8,
    .lost_seen = 3,
    .commits = indexes,
    .n_commits = 1};
static const struct cl_beaten beaten = {.sent = 1,
    .incarnation = 2,
    .granted = 1,
    .lost_number = 3,
    .lost = ballots,
    .n_lost = 1,
    .applied = indexes,
    .n_applied = 1};
static const struct cl_resync_get resync_get = {.placement = 1,
    .slot = 2,
    .epoch = 3,
    .what = CL_RESYNC_ROWS,
    .applied = 4,
    .after = {"a", 1},
    .bytes = 65536,
    .index = 5,
    .round = 6,
    .incarnation = 7};
static const struct cl_resync_page resync_page = {.reason = CL_REFUSE_NONE,
    .leader = 1,
    .index = 2,
    .round = 3,
    .member = 4,
    .incarnation = 5,
    .stamp = 6,
    .floor = 7,
    .catalog = 8,
    .done = 1,
    .upto = {"u", 1},
    .rows = rows,
    .n_rows = 2};
static const struct cl_digest_get digest_get = {
    .placement = 1, .slot = 2, .epoch = 3, .index = 4, .deep = 1};
static const struct cl_digests digests = {
    .reason = 0, .index = 1, .wrong = 1, .tables = digest_list, .n_tables = 1};
static const struct cl_resync_ask resync_ask = {
    .placement = 1, .slot = 2, .epoch = 3};
static const struct cl_rejoin rejoin = {{"c", 1}, 2, {"a", 1}, {"j", 1}};
static const struct cl_redundancy_check redundancy_check = {1, 2, 3, 4};
static const struct cl_index_check index_check = {7};
static const struct cl_index_checked index_checked = {1, 2};
static const struct cl_pages_check pages_check = {{"p", 1}, 1};
static const struct cl_pages_checked pages_checked = {
    {"p", 1}, {"d", 1}, {"o", 1}};
static const struct cl_repair repair = {.groups = elsewhere, .n_groups = 1};
static const struct cl_repaired repaired = {
    .different = 3, .rows = 4, .bytes = 5, .groups = elsewhere, .n_groups = 1};
static const struct cl_forward forward = {.addr = {"a:1", 3}};
static const struct cl_problems_get problems_get = {.unused = 0};
static struct cl_problem problem = {.member = 1, .flags = 0x104, .via = 3};
static const struct cl_problems problems = {.items = &problem, .n_items = 1};
static const struct cl_member_get member_get = {.unused = 0};
static const struct cl_member_info member_info = {.serving = 1,
    .level = 2,
    .held = 3,
    .leading = 4,
    .incomplete = 5,
    .rows = 6,
    .bytes = 7,
    .others = seen,
    .n_others = 1};
static const struct cl_groups_get groups_get = {.placement = 1, .slot = 2};
static const struct cl_groups groups_msg = {.more = 1,
    .next_placement = 2,
    .next_slot = 3,
    .groups = group_infos,
    .n_groups = 1};

static struct cl_slot_progress slots_progress[] = {
    {.slot = 1, .state = CL_SLOT_DONE},
    {.slot = 2, .state = CL_SLOT_ELSEWHERE, .leader = 3}};
static const struct cl_index_build index_build = {
    .index = 16385, .wait_us = 2, .slots = slots, .n_slots = 2};
static const struct cl_entry_fence entry_fence = {
    .placement = 1, .id = 16385, .above = 2, .slots = slots, .n_slots = 1};
static const struct cl_progress progress_msg = {
    .slots = slots_progress, .n_slots = 2, .failure = {"why", 3}};
static const struct cl_retire retire_msg = {
    .placement = 16385, .slots = slots, .n_slots = 1};
static struct cl_request requests[] = {{1, CL_MSG_RESOLVE, {"r", 1}}};
static const struct cl_batch batch_msg = {
    .requests = requests, .n_requests = 1};
static const struct cl_move move_msg = {
    .placement = 16385, .wait_us = 2, .slots = slots, .n_slots = 2};
static const struct cl_leave leave_msg = {
    .table = 16384, .wait_us = 2, .slots = slots, .n_slots = 2};
static const struct cl_split split_msg = {1, 258, 1};
static const struct cl_split_wanted split_wanted_msg = {1, 16};
static const struct cl_adopt adopt_msg = {1, 2, 3, 4, slots, 1};
static const struct cl_lead lead_msg = {
    .placement = 1, .slot = 2, .epoch = 3, .round = 4, .incarnation = 5};
static const struct cl_canvass canvass_msg = {.vote = {"vote", 4}};
static struct cl_part_head part_heads[] = {{1, 2, 3, 2, 2}};
static const struct cl_commit commit_msg = {.session = {"0123456789abcdef", 16},
    .sequence = 4,
    .send = 1,
    .deadline = 5,
    .answered = 6,
    .age = 7,
    .parts = part_heads,
    .n_parts = 1,
    .conds = conds,
    .n_conds = 2,
    .writes = writes,
    .n_writes = 2};
static const struct cl_prepare prepare_msg = {.placement = 1,
    .slot = 2,
    .epoch = 3,
    .txn_placement = 4,
    .txn_slot = 5,
    .txn_epoch = 6,
    .txn_stamp = 7,
    .txn_member = 8,
    .part = 9,
    .age = 10,
    .round = 11,
    .member = 12,
    .incarnation = 13,
    .deadline = 14,
    .conds = conds,
    .n_conds = 2,
    .writes = writes,
    .n_writes = 2};
static const struct cl_resolve resolve_msg = {.placement = 1,
    .slot = 2,
    .epoch = 3,
    .txn_placement = 4,
    .txn_slot = 5,
    .txn_epoch = 6,
    .txn_stamp = 7,
    .txn_member = 8,
    .outcome = CL_COMMIT,
    .deadline = 14};
static const struct cl_resolved resolved_msg = {
    .reason = CL_REFUSE_LEADER, .leader = 3};
static struct cl_commit_notice notices[] = {{1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 1}};
static const struct cl_resolve_all resolve_all_msg = {
    .commits = notices, .n_commits = 1};
static const struct cl_resolved_all resolved_all_msg = {.applied = {"\1\0", 2}};
static const struct cl_outcome_get outcome_get_msg = {.txn_placement = 4,
    .txn_slot = 5,
    .txn_epoch = 6,
    .txn_stamp = 7,
    .txn_member = 8,
    .round = 11,
    .member = 12,
    .incarnation = 13,
    .deadline = 14};
static const struct cl_told told_msg = {.leader = 3, .outcome = CL_ABORT};
static struct cl_participant participants[] = {{1, 2, 3, 1}, {1, 4, 5, 7}};
static const struct cl_txn_open txn_open_msg = {
    .placement = 1, .slot = 2, .epoch = 3, .deadline = 14};
static const struct cl_txn_opened txn_opened_msg = {.leader = 3,
    .stamp = 7,
    .round = 11,
    .member = 12,
    .incarnation = 13,
    .deadline = 14};
static const struct cl_txn_commit txn_commit_msg = {
    .session = {"0123456789abcdef", 16},
    .sequence = 4,
    .send = 1,
    .deadline = 5,
    .answered = 6,
    .txn_placement = 4,
    .txn_slot = 5,
    .txn_epoch = 6,
    .txn_stamp = 7,
    .txn_member = 12,
    .round = 11,
    .member = 12,
    .incarnation = 13,
    .txn_deadline = 14,
    .groups = participants,
    .n_groups = 2};
static const struct cl_txn_abort txn_abort_msg = {.txn_placement = 4,
    .txn_slot = 5,
    .txn_epoch = 6,
    .txn_stamp = 7,
    .txn_member = 12,
    .txn_deadline = 14,
    .groups = participants,
    .n_groups = 2};

static const struct cl_lock lock_msg = {.session = {"0123456789abcdef", 16},
    .age = 1,
    .mode = CL_LOCK_SKIP,
    .strength = CL_ROW_SHARE,
    .wait_us = 2,
    .savepoint = 3,
    .points = points,
    .n_points = 1};
static const struct cl_unlock unlock_msg = {
    .session = {"0123456789abcdef", 16}, .age = 2, .savepoint = 3};
static const struct cl_waits_get waits_get_msg = {{"0123456789abcdef", 16}, 0};
static const struct cl_waits waits_msg = {{"0123456789abcdef", 16}, 3, 0, 0, 0};

static struct cl_txn_info txn_infos[] = {{.txn_placement = 4,
    .txn_slot = 5,
    .txn_epoch = 6,
    .txn_stamp = 7,
    .txn_member = 8,
    .placement = 1,
    .slot = 2,
    .epoch = 3,
    .state = CL_TXN_PREPARED,
    .stamp = 9,
    .age = 10,
    .groups = 11,
    .keys = 12,
    .bytes = 13,
    .waiting = 14,
    .outcome = {"o", 1}}};
static const struct cl_txns_get txns_get_msg = {
    .all = 1, .placement = 2, .slot = 3};
static const struct cl_txns txns_msg = {.more = 1,
    .next_placement = 2,
    .next_slot = 3,
    .txns = txn_infos,
    .n_txns = 1};
static struct cl_relay_worker relay_workers[] = {{1, 2}};
static struct cl_relay_answer relay_answers[] = {{3, 1, {"a", 1}}};
static struct cl_relay_letter relay_letters[] = {{4, 5, {"l", 1}}};
static struct cl_notification notifications[] = {{3, 4, 1, {"c", 1}, {"p", 1}}};
static struct cl_session_info session_infos[] = {
    {1, 2, 3, 4, 5, 6, 7, 8, {"a", 1}, {"c", 1}, {"t", 1}, {"e", 1}, {"q", 1}}};
static const struct cl_relay_poll relay_poll_msg = {
    1, 2, 3, 1, 0, 4, 5, 6, 7, 8, 9, relay_workers, 1, relay_answers, 1};
static const struct cl_relay_mail relay_mail_msg = {
    1, 2, 3, 4, 5, 6, 7, 8, relay_workers, 1, relay_letters, 1};
static const struct cl_relay_send relay_send_msg = {1, 2, 3, {"b", 1}, 0};
static const struct cl_relay_sent relay_sent_msg = {1, 2, relay_answers, 1};
static const struct cl_notify notify_msg = {1, 2, 1, notifications, 1};
static const struct cl_sessions_get sessions_get_msg = {1, 2, 3};
static const struct cl_sessions sessions_msg = {9, session_infos, 1};
static const struct cl_sessions_tls_get sessions_tls_get_msg = {1};
static struct cl_session_tls session_tls = {
    1, 2, {"v", 1}, {"c", 1}, {"d", 1}, {"s", 1}, {"i", 1}};
static const struct cl_sessions_tls sessions_tls_msg = {
    .next = 9, .items = &session_tls, .n_items = 1};
static const struct cl_copies_get copies_get_msg = {1};
static struct cl_copy_progress copy_progress = {1, 2, 3, 4, 1, 5, 6, 7, 8};
static const struct cl_copies copies_msg = {&copy_progress, 1};
static const struct cl_statements_get statements_get_msg = {1, 2};
static struct cl_statement_stats statement_stats[] = {
    {1, 2, 3, 4, 5, 6, 7, 8, 9, {"q", 1}}};
static const struct cl_statements statements_msg = {
    1, 2, 3, 4, statement_stats, 1};
static const struct cl_statements_reset statements_reset_msg = {1, 2, 3, 4};
static const struct cl_signal signal_msg = {1, 2, 3};
static struct cl_key_lock key_locks[] = {{{"k", 1}, 1, 2, 3, 4}};
static struct cl_object_lock object_locks[] = {{1, 8, 2, 3}, {2, 7, 4, 5}};
static const struct cl_objects_lock objects_lock_msg = {.session = {"s", 1},
    .age = 1,
    .sequence = 3,
    .base = 2,
    .held = object_locks,
    .n_held = 1,
    .wanted = object_locks + 1,
    .n_wanted = 1,
    .wait_us = 6};
static const struct cl_objects_locked objects_locked_msg = {1, 2, 3, 0, 0, 0};
static struct cl_barrier barrier = {{"s", 1}, 2, 3, 4};
static const struct cl_table_lock table_lock_msg = {
    {"s", 1}, 1, 2, 3, 4, 1, 6, 0};
static const struct cl_lock_all lock_all_msg = {
    {"s", 1}, 1, 2, {"\3", 1}, points, 1, 0};
static const struct cl_change_row change_row_msg = {
    1, 2, 3, {"s", 1}, 4, 5, 6, 7, {"k", 1}, {"p", 1}, 0};
static const struct cl_draw draw_msg = {1, 2, 3, {"k", 1}, 4, 5, 6, 7, 8, 1};
static struct cl_row probed = {{"kk", 2}, {"k", 1}};
static const struct cl_conflicts_get conflicts_msg = {
    1, 2, 3, {"s", 1}, 4, 5, CL_CONFLICTS_CLAIM, 6, &probed, 1};
static struct cl_cond present = {CL_COND_PRESENT, {"kk", 2}, 4};
static const struct cl_key_lease key_lease_msg = {1, 2, 3, &present, 1};
static const struct cl_watch watch_msg = {1, 2, 3, writes + 1, 1};
static const struct cl_read_as read_as_msg = {{"s", 1}, 22, {"r", 1}};
static struct cl_lock_info lock_infos[] = {{1, 2, 3, 4, 5, 1, 7, {"abcd", 4}}};
static const struct cl_lock_list_get lock_list_get_msg = {.skip = 2};
static const struct cl_lock_list lock_list_msg = {1, lock_infos, 1};
static const struct cl_locks_get locks_get_msg = {.table = 16384, .slot = 3};
static const struct cl_locks locks_msg = {
    .more = 1, .next_slot = 3, .locks = key_locks, .n_locks = 1};
