/* Accounts in two tables, a and b, and transfers between them in SQL: the load
 * of the snapshot and backup scenarios.
 *
 * A row is (k, account, v, u, t).  Every transfer keeps the sum of v over both
 * tables, and the sum of u in each table.  t counts the writes of the account,
 * so it tells how recent a version is.  An account has the key 2 * account or
 * the next one: some transfers delete the row and insert it under the other
 * key.  v and u are indexed, and b has a unique index on account. */
#ifndef REGRESS_SIM_ACCOUNTS_H
#define REGRESS_SIM_ACCOUNTS_H

#include "regress/sim/drive.h"

#define ACCOUNTS_EACH    8u /* a has the first ones, b the others */
#define ACCOUNTS         (2 * ACCOUNTS_EACH)
#define ACCOUNTS_BALANCE 1000
/* Unless clocks jump, a stamp is at most so far from the true time. */
#define ACCOUNTS_MARGIN_US UINT64_C(1000000)

/* A version of an account that a client has written or read. */
struct accounts_version {
	uint32_t account;
	int64_t t;
	uint64_t wall_us; /* when the client got its answer */
	bool written;     /* a reader may have found it much later */
};

struct accounts {
	int64_t known[ACCOUNTS]; /* the highest t of `versions` */
	struct accounts_version *versions;
	uint32_t n_versions, cap_versions;
	uint64_t opened_us; /* wall time at the end of the setup */
	uint64_t reads;     /* that succeeded during the work */
	void *scenario;     /* state of the scenario's own */
};

struct accounts *accounts_of(struct run *r);
/* Requires the newest feature level; some gateways commit in stages. */
void accounts_shape(struct fleet_conf *f);
void accounts_setup(struct client *c);
/* Both, as members of a struct scenario. */
#define ACCOUNTS_SCENARIO .shape = accounts_shape, .setup = accounts_setup
/* Runs one writing transaction of a random kind. */
void accounts_write(struct client *c);
/* Records that this version is committed. */
void accounts_learn(struct client *c, uint32_t account, int64_t t);
/* Returns the highest t of each account that a client knew before that wall
 * time. */
void accounts_known_at(struct run *r, uint64_t wall_us, int64_t *t);
/* Whether no fault has struck that may take history before its retention ends.
 */
bool accounts_history_is_reliable(const struct run *r);
/* Fails the run if a snapshot of that wall time is refused too early. */
void accounts_expect_history(
    struct client *c, const struct sim_pg_result *r, uint64_t wall_us);
/* Ends the open transaction block, or else the session. */
void accounts_roll_back(struct client *c);
/* A value of a result; fails the run if it is no number. */
int64_t accounts_number(struct client *c, const struct sim_pg_result *r,
    uint32_t row, uint32_t col);

static inline const char *
accounts_table(uint32_t account)
{
	return account < ACCOUNTS_EACH ? "a" : "b";
}

#endif
