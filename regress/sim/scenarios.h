/* What scenarios share, and those with a file of their own. */
#ifndef REGRESS_SIM_SCENARIOS_H
#define REGRESS_SIM_SCENARIOS_H

#include "regress/sim/drive.h"

/* Faults that belong to scenarios of their own, because they make everything
 * else wait. */
#define CHAOS_APART                                                            \
	(CHAOS_JUMP | CHAOS_DISK_FULL | CHAOS_DISK_STALL |                     \
	    CHAOS_GATEWAY_CLOCK | CHAOS_WILD_DRIFT)

extern const struct scenario scenario_advisory;
extern const struct scenario scenario_own_duplicate;
extern const struct scenario scenario_lock_failover;
extern const struct scenario scenario_lock_loss, scenario_lock_implied;
extern const struct scenario scenario_lock_travel, scenario_lock_rivals;
extern const struct scenario scenario_cycles, scenario_cycles_11;
extern const struct scenario scenario_lock_sets, scenario_lock_turns;
extern const struct scenario scenario_lock_share;
extern const struct scenario scenario_lock_needs;
extern const struct scenario scenario_calm, scenario_failover_wide;
extern const struct scenario scenario_atomic;
extern const struct scenario scenario_atomic_move;
extern const struct scenario scenario_backup;
extern const struct scenario scenario_shared_store;
extern const struct scenario scenario_standby, scenario_standby_failover;
extern const struct scenario scenario_standby_switches;
extern const struct scenario scenario_backup_move, scenario_restore;
extern const struct scenario scenario_bank;
extern const struct scenario scenario_bank_move;
extern const struct scenario scenario_bank_return;
extern const struct scenario scenario_bank_replace;
extern const struct scenario scenario_bank_takeover;
extern const struct scenario scenario_bank_wide;
extern const struct scenario scenario_bank_witness;
extern const struct scenario scenario_bank_witness_move;
extern const struct scenario scenario_bank_witness_shards;
extern const struct scenario scenario_block;
extern const struct scenario scenario_change;
extern const struct scenario scenario_consistency;
extern const struct scenario scenario_doubt;
extern const struct scenario scenario_copies, scenario_addresses,
    scenario_bootstrap;
extern const struct scenario scenario_damage, scenario_corruption;
extern const struct scenario scenario_tied_values, scenario_damaged_keys;
extern const struct scenario scenario_last_resort;
extern const struct scenario scenario_torn_log;
extern const struct scenario scenario_sick_disk, scenario_sick_link;
extern const struct scenario scenario_lossy_link, scenario_stand_in,
    scenario_sourceless, scenario_full_history, scenario_sick_progress,
    scenario_overload, scenario_maintenance;
extern const struct scenario scenario_ddl_race;
extern const struct scenario scenario_failover, scenario_failover_idle;
extern const struct scenario scenario_feed, scenario_feed_move,
    scenario_feed_merge, scenario_feed_overwrite, scenario_feed_upgrade,
    scenario_slot_seal;
extern const struct scenario scenario_subscription, scenario_subscription_move,
    scenario_subscription_freeze;
extern const struct scenario scenario_cron, scenario_cron_freeze;
extern const struct scenario scenario_migration;
extern const struct scenario scenario_large_migration;
extern const struct scenario scenario_shared_catalog;
extern const struct scenario scenario_online;
extern const struct scenario scenario_forward;
extern const struct scenario scenario_acknowledged;
extern const struct scenario scenario_rare_races, scenario_rare_faults;
extern const struct scenario scenario_known, scenario_driven;
extern const struct scenario scenario_parallel, scenario_riders,
    scenario_parallel_witness;
extern const struct scenario scenario_concurrently, scenario_reindex;
extern const struct scenario scenario_direct_load;
extern const struct scenario scenario_reindex_writers, scenario_users;
extern const struct scenario scenario_exclusion;
extern const struct scenario scenario_statistics;
extern const struct scenario scenario_counters;
extern const struct scenario scenario_backfill;
extern const struct scenario scenario_entry_tables;
extern const struct scenario scenario_amcheck;
extern const struct scenario scenario_unique_cold, scenario_folded;
extern const struct scenario scenario_folded_build;
extern const struct scenario scenario_tasks;
extern const struct scenario scenario_index_pages;
extern const struct scenario scenario_bulk, scenario_sorted_build;
extern const struct scenario scenario_change_buffer;
extern const struct scenario scenario_buffered_runs;
extern const struct scenario scenario_chunked_build;
extern const struct scenario scenario_bulk_restore;
extern const struct scenario scenario_bulk_power;
extern const struct scenario scenario_damaged_pack;
extern const struct scenario scenario_load;
extern const struct scenario scenario_load_takeover;
extern const struct scenario scenario_witness_crash;
extern const struct scenario scenario_notify;
extern const struct scenario scenario_definitions;
extern const struct scenario scenario_isolated, scenario_temp_types;
extern const struct scenario scenario_sequence;
extern const struct scenario scenario_predicted_keys;
extern const struct scenario scenario_assumed_values, scenario_attached_draw;
extern const struct scenario scenario_family, scenario_key_lease;
extern const struct scenario scenario_key_rotation, scenario_key_haste;
extern const struct scenario scenario_deferred;
extern const struct scenario scenario_finalize;
extern const struct scenario scenario_zones, scenario_zone_steps;
extern const struct scenario scenario_gateway_clocks;
extern const struct scenario scenario_wrong_clock;
extern const struct scenario scenario_clocks_ahead;
extern const struct scenario scenario_join_ahead;
extern const struct scenario scenario_stored_tasks;
extern const struct scenario scenario_index;
extern const struct scenario scenario_large_values;
extern const struct scenario scenario_large_values_move;
extern const struct scenario scenario_late;
extern const struct scenario scenario_lease;
extern const struct scenario scenario_move;
extern const struct scenario scenario_return;
extern const struct scenario scenario_shards, scenario_shards_ddl;
extern const struct scenario scenario_shards_upgrade;
extern const struct scenario scenario_merge;
extern const struct scenario scenario_merge_rules;
extern const struct scenario scenario_many_shards;
extern const struct scenario scenario_bank_merge;
extern const struct scenario scenario_snapshot_merge;
extern const struct scenario scenario_backup_merge, scenario_quiet_tables;
extern const struct scenario scenario_self_repair;
extern const struct scenario scenario_self_repair_move;
extern const struct scenario scenario_id_reuse_rules;
extern const struct scenario scenario_pages;
extern const struct scenario scenario_partitions;
extern const struct scenario scenario_referenced;
extern const struct scenario scenario_pending_detach;
extern const struct scenario scenario_swap;
extern const struct scenario scenario_swap_locked;
extern const struct scenario scenario_swap_one;
extern const struct scenario scenario_swap_prepared;
extern const struct scenario scenario_empty_tables, scenario_load_keys;
extern const struct scenario scenario_drop_missed, scenario_cut_off;
extern const struct scenario scenario_key_holds;
extern const struct scenario scenario_related, scenario_related_11;
extern const struct scenario scenario_reuse;
extern const struct scenario scenario_outbox;
extern const struct scenario scenario_xmin;
extern const struct scenario scenario_pushdown;
extern const struct scenario scenario_exchange;
extern const struct scenario scenario_shard_scans;
extern const struct scenario scenario_costly;
extern const struct scenario scenario_poison, scenario_poison_scan;
extern const struct scenario scenario_reinsert;
extern const struct scenario scenario_replace;
extern const struct scenario scenario_resync, scenario_repair_transfers;
extern const struct scenario scenario_returning, scenario_returning_rules;
extern const struct scenario scenario_retention;
extern const struct scenario scenario_retire;
extern const struct scenario scenario_rewrite;
extern const struct scenario scenario_routines;
extern const struct scenario scenario_speculation, scenario_read_once;
extern const struct scenario scenario_search;
extern const struct scenario scenario_search_resync;
extern const struct scenario scenario_nearest;
extern const struct scenario scenario_serial, scenario_skew;
extern const struct scenario scenario_serial_open;
extern const struct scenario scenario_series;
extern const struct scenario scenario_absent;
extern const struct scenario scenario_snapshot;
extern const struct scenario scenario_snapshot_clocks;
extern const struct scenario scenario_snapshot_move;
extern const struct scenario scenario_snapshot_rules;
extern const struct scenario scenario_local_snapshots;
extern const struct scenario scenario_history_rules, scenario_history_deltas;
extern const struct scenario scenario_lost_group, scenario_lost_shards;
extern const struct scenario scenario_lost_handover, scenario_lost_range;
extern const struct scenario scenario_lost_history;
extern const struct scenario scenario_lost_table, scenario_slot_rules;
extern const struct scenario scenario_slot_shards, scenario_slot_advance,
    scenario_slot_fence;
extern const struct scenario scenario_slot_move;
extern const struct scenario scenario_snapshot_takeover;
extern const struct scenario scenario_recover, scenario_recover_shards;
extern const struct scenario scenario_recover_nodes;
extern const struct scenario scenario_staged;
extern const struct scenario scenario_staged_takeover;
extern const struct scenario scenario_stale;
extern const struct scenario scenario_stale_sequence;
extern const struct scenario scenario_takeover;
extern const struct scenario scenario_travel;
extern const struct scenario scenario_truncate;
extern const struct scenario scenario_unique;

/* Moving slots: after a while another number of copies for one of these ("TABLE
 * t", or "CLUSTER"); and until nothing moves any more, or the run has failed.
 */
void move_somewhere(struct client *c, const char *const *what, uint32_t n);
bool move_ends(struct client *c);
/* Runs a statement during the work, and returns whether it has succeeded. It
 * may be refused because a move is in progress, or is over already. */
bool scenario_command(struct client *c, const char *sql);
/* Sends one of the tables out of the default placement and back. all_return
 * waits until all of them share its groups again; false if the run has failed.
 */
void leave_and_return(struct client *c, const char *const *tables, uint32_t n);
bool all_return(struct client *c, const char *const *tables, uint32_t n);
void return_shape(struct fleet_conf *f);
/* Splits and merges (scenario_merge.c). merge_shape and merge_setup come after
 * a scenario's own. One client calls grow_and_shrink as its work. all_merge
 * waits until all tables share one group; false if the run has failed. */
void merge_shape(struct fleet_conf *f);
void merge_setup(struct client *c);
void grow_and_shrink(struct client *c);
bool all_merge(struct client *c);
/* The newest catalog of a node that is ready, or NULL. */
const struct cl_catalog *scenario_newest_catalog(const struct fleet *f);
/* Removes a node that has lost its disk; false if there is none. */
bool remove_lost(struct client *c);
/* The same where members are lost: they are removed, and others take over. */
void replace_somebody(struct client *c);
bool replace_ends(struct client *c);

/* The load of scenario_takeover.c: rows in a table t, and counters. */
void takeover_setup(struct client *c);
void takeover_work(struct client *c);
void takeover_check(struct client *c);

/* Counters in a table c: increments happen once each, or not at all. */
void counter_setup(struct client *c);
void counter_work(struct client *c);
void counter_look(struct client *c); /* only reads */
void counter_check(struct client *c);

/* The catalog leader, or NULL (scenario_advisory.c). */
struct fleet_node *scenario_lock_manager(struct fleet *f);

#endif
