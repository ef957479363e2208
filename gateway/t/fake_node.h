/* A node for tests of the gateway: it speaks the node protocol through the
 * world's net, keeps rows in memory, and misbehaves when told to.  Several of
 * them share one store, so that each may lead some of the slots. */
#ifndef GATEWAY_T_FAKE_NODE_H
#define GATEWAY_T_FAKE_NODE_H

#include "base/fiber.h"
#include "base/map.h"
#include "cluster/ddl.h"
#include "cluster/msg.h"

#define FAKE_NODES_MAX 4
#define FAKE_SLOTS     8

struct fake_row {
	struct str key, value;
};

/* What all nodes of a fake cluster share. */
struct fake_store {
	struct world *world;
	struct arena *arena;
	struct str secret;
	struct cl_catalog *catalog;
	uint64_t index; /* of the last entry */
	cl_stamp stamp;
	struct fake_row *rows; /* by key */
	size_t n_rows, cap_rows;
	struct map *results; /* operation id -> struct cl_proposed */
	struct map *txns;    /* in stages: stamp -> struct fake_txn */
	struct fake_node *nodes[FAKE_NODES_MAX];
	uint32_t n_nodes;
	/* Who leads the slots of the default placement, and the catalog; 0: the
	 * first member. */
	uint32_t led_by[FAKE_SLOTS];
	uint32_t catalog_led_by;
};

struct fake_conn;
struct fake_held;
struct fake_node {
	struct fake_store *store;
	uint32_t member;
	const char *addr;
	struct net_listener *listener;
	struct list conns;

	/* Faults: counts go down to 0. */
	bool deaf;        /* reads frames, answers nothing, greets */
	int lose_answers; /* proposals: carried out, not answered */
	int cut_answers;  /* the same, and the connection is closed */
	int refuse;       /* requests refused with `reason` */
	enum cl_refusal reason;
	int fail_filters;   /* scans with a filter: 0A000 */
	uint32_t page_rows; /* of a page, 0: no limit */
	uint32_t read_rows; /* of the answer to READ, 0: no limit */
	int64_t ahead_ms;   /* its clock */
	bool wrong_key;     /* proves itself with another key */
	bool silent;        /* refusals do not say who leads */
	uint32_t points_at; /* says that this one leads everything */
	int busy;           /* parts of transactions: somebody is in the way */
	int unknown;        /* proposals: carried out, answered CL_UNKNOWN,
			     * and others are elected */
	int hold;           /* proposals: kept, until fake_release */
	struct fake_held *held;
	uint64_t locked_until_us; /* all rows are locked by others */

	/* What it tells of transactions, one by page. */
	const struct cl_txn_info *txns;
	uint16_t n_txns;

	/* What was asked for. */
	int n_greeted, n_proposed, n_resent, n_read, n_scans, n_pages;
	int n_opened, n_prepared, n_aborted, n_changes;
	size_t most_prepared; /* writes of one PREPARE */
	int n_refused, n_held;
	uint32_t last_send;
	uint64_t last_deadline;
	uint64_t last_age; /* of a COMMIT */
};

/* A cluster of n nodes with FAKE_SLOTS slots in so many copies, formed as a
 * real one is. They listen on the simulated host FAKE_HOST. */
#define FAKE_HOST "fake"
struct fake_shape {
	uint32_t nodes, copies;
};
void fake_store_init(
    struct fake_store *s, struct world *w, const struct fake_shape *shape);
/* All nodes are members of the catalog's group. */
void fake_catalog_members(struct fake_store *s);
/* Everything that this member led, or would, is led by the next one of each
 * group that is not stopped. */
void fake_elect(struct fake_store *s, uint32_t gone);
/* Who leads a group; 0: nobody. */
uint32_t fake_leader(const struct fake_store *s, uint32_t placement,
    uint16_t slot, const struct cl_slot_map *g);
/* fake_facts.c: what a node says about the cluster: the kind of its answer, 0
 * when it was asked something else. */
uint16_t fake_facts(const struct fake_node *n, struct arena *a, uint16_t kind,
    const void *msg, const void **answer);
/* fake_facts.c: declines a CHANGE_ROW, or refuses it if its row has left. */
struct cl_proposed *fake_change(
    struct fake_node *n, struct arena *a, const struct cl_change_row *m);
/* fake_scan.c: adds what a slot has of a scan; all of them in its order. */
struct fake_scan {
	const struct fake_store *store;
	struct arena *arena;
	const struct cl_scan *m;
	const struct cl_index *index;      /* NULL: by primary key */
	const struct cl_scan_among *among; /* or NULL */
	struct cl_row *rows; /* all matches, in the scan's order */
	uint32_t n;
};
/* Adds the rows of a slot, or of a range of slots. */
void fake_scan_slot(struct fake_scan *s, uint16_t range);
/* Sets the group of a range; false if that group does not have all of it. */
bool fake_scan_group(
    const struct fake_scan *s, uint16_t range, uint16_t *group);
void fake_scan_order(struct fake_scan *s);
/* Within a page, the rows of a slot come as the index has them. */
void fake_scan_page(const struct fake_scan *s, struct cl_row *rows, uint32_t n);
/* Breaks all connections of a node; it goes on listening. */
void fake_node_break(struct fake_node *n);
/* As killed: connections are refused. And started again. */
void fake_node_stop(struct fake_node *n);
void fake_node_start(struct fake_node *n);
/* Answers what is held: as false without doing it, or after doing it. */
void fake_release(struct fake_node *n, enum cl_outcome outcome);
/* The store's row, or NULL. */
const struct fake_row *fake_find(const struct fake_store *s, struct str key);
/* Rows of a table. */
size_t fake_count(const struct fake_store *s, uint32_t table);
/* Another catalog, as after somebody else's change. */
void fake_catalog(struct fake_store *s, const struct cl_propose *p);

/* A fake node has no history: every snapshot shows the current rows. */
static inline cl_stamp
fake_chosen_stamp(const struct fake_store *s, uint64_t snapshot)
{
	return snapshot == CL_SNAPSHOT_NEW ? s->stamp + 2 : 0;
}

/* These return the request with its write block expanded, in `a`. */
const struct cl_propose *fake_whole_proposal(
    struct arena *a, const struct cl_propose *m);
const struct cl_prepare *fake_whole_part(
    struct arena *a, const struct cl_prepare *m);

#endif
