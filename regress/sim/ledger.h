/* The workload of the scenarios of logical replication. Each transaction adds a
 * row to `ledger` that says what else it has changed:
 *
 *   account (id, balance, version, seat UNIQUE)   balances sum to 0
 *   ledger (id, rows, steps)    other rows written; versions that it has added
 *   note (id)                   one row, replaced with TRUNCATE */
#ifndef REGRESS_SIM_LEDGER_H
#define REGRESS_SIM_LEDGER_H

#include "regress/sim/scenarios.h"

#define LEDGER_ACCOUNTS 12u
/* A hold for the creation of a slot outlasts it by so much. */
#define LEDGER_HOLDS_US 90000000u

extern const char ledger_tables[];
/* One row that differs if any table does. */
extern const char ledger_digest[];

void ledger_shape(struct fleet_conf *f);
/* Makes and fills the tables, and gives every gateway a keeper. */
void ledger_setup(struct client *c);
/* Runs a transaction. With `defines`, some also replace a table `brief`. */
void ledger_write(struct client *c, bool defines);
void ledger_move(struct client *c);
/* Drops all slots, so that the nodes can discard their history. */
void ledger_drop_slots(struct client *c);
/* Makes all slots like those of the previous release, which read row versions
 * until a keeper runs. Returns false if that has failed. */
bool ledger_remove_journals(struct client *c);
/* Stores net_change_slots = '*', an option that ALTER SYSTEM does not know
 * here. */
bool ledger_want_net_changes(struct client *c);
/* Undoes that. */
bool ledger_want_journals(struct client *c);
/* Does for the first slot what one pass of a keeper does to start its journal.
 */
bool ledger_start_journal(struct client *c);

#endif
