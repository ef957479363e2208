/* What a script needs to produce one exact history: a cluster with tables on
 * known nodes, sessions that it drives step by step, and frames that wait.
 *
 * The tables have the columns (k, v). Each is one Raft group:
 *
 *   one    on node SCRIPT_ONE, with the row k = 1
 *   three  on the three nodes after it, with the same row
 *   fast   on node SCRIPT_FAST, with the same row
 *
 * Every frame carries its sender's hybrid logical clock, which the receiver
 * adopts. That hides most rules about timestamps. So a script sets one
 * clock ahead, mostly that of SCRIPT_FAST, and holds back that node's frames to
 * other nodes. A gateway sends the median of the nodes' clocks, and so does not
 * pass that time on. */
#ifndef REGRESS_SIM_SCRIPT_H
#define REGRESS_SIM_SCRIPT_H

#include "regress/sim/drive.h"

#define SCRIPT_MS       1000
#define SCRIPT_NODES    5u
#define SCRIPT_ONE      0u
#define SCRIPT_FAST     4u
#define SCRIPT_SESSIONS 12u

struct script_session {
	struct client client;
	const char *sql;
	struct sim_pg_result result;
	bool busy;
	const char *expected; /* an SQLSTATE that is a fair error; or NULL */
};

struct script_frame {
	uint32_t from, to;   /* SCRIPT_NODES: the host is no node */
	bool second_gateway; /* it is the sender or the receiver */
	uint16_t kind;
};

struct script {
	struct client *client;
	struct fleet *fleet;
	const char *name;
	/* A step failed for a fair reason. The later ones do nothing. */
	bool abandoned;
	struct script_session sessions[SCRIPT_SESSIONS];
	uint32_t n_sessions;

	/* Frames that wait: */
	struct script_held {
		uint32_t from;         /* from this node ... */
		bool to[SCRIPT_NODES]; /* ... to these */
		/* from nodes to SCRIPT_FAST, while it has a prepared part */
		bool resolves;
		/* its answers to a round of the first gateway */
		bool round;
		/* those for which this returns true; may be NULL */
		bool (*when)(
		    const struct script *s, const struct script_frame *f);
	} held;
	bool round_waits;   /* such an answer is waiting */
	uint32_t drawn_at;  /* the node that got the last DRAW */
	cl_stamp deleted;   /* a time before a DELETE of the script */
	uint32_t successor; /* of script_lead_at() */
	uint64_t index;     /* a log position, for held.when */
};

void script_shape(struct fleet_conf *f);
/* Creates the tables, and makes a struct script the run's state. */
void script_setup(struct client *c);
/* The same with a script that the caller has allocated for the whole run. */
void script_setup_in(struct client *c, struct script *s);
/* Sets v = 0 in the three tables and runs `play`. Then it ends the sessions and
 * faults. Returns false if the script was abandoned. */
bool script_play(
    struct client *c, const char *name, void (*play)(struct script *s));
/* Repeats an abandoned script. One that never reaches its end checks nothing,
 * so that fails the run. */
void script_insist(struct client *c, const char *name,
    void (*play)(struct script *s), unsigned attempts);

#define NAMED_SCRIPT(name)                                                     \
	{                                                                      \
#name, name                                                    \
	}
struct named_script {
	const char *name;
	void (*play)(struct script *s);
};

/* Plays every script in each round. A script that never reaches its end checks
 * nothing, so that fails the run too. */
void script_play_all(
    struct client *c, const struct named_script *all, size_t count);

/* A new session at the second gateway. It has seen no timestamp yet. */
struct script_session *script_session(struct script *s);
struct script_session *script_at_first_gateway(struct script *s);
/* Sends SQL without waiting for its result. */
void script_send(struct script *s, struct script_session *x, const char *sql);
/* Waits for that result. Returns it, or NULL if the script is abandoned. */
const struct sim_pg_result *script_await(
    struct script *s, struct script_session *x);
/* Both steps. With x NULL the SQL runs in a new session. */
const struct sim_pg_result *script_run(
    struct script *s, struct script_session *x, const char *sql);
/* Fails the run unless the first value of the result's last row is `wanted`. A
 * NULL result is ignored. */
void script_expect(struct script *s, const struct sim_pg_result *r,
    const char *wanted, const char *claim);
void script_create(
    struct script *s, const char *table, uint32_t first_node, uint32_t n_nodes);
/* Pins `three` to n nodes from `first` on, wrapping around after the last, and
 * allows time for the move. */
void script_move(struct script *s, uint32_t first, uint32_t n);

/* Drops all that the second gateway sends to the nodes, or ends that. */
void script_isolate(struct script *s, bool cut);
/* Sets a node's clock ahead, unnoticed by the other nodes. */
void script_hurry(struct script *s, uint32_t node, int64_t ahead_ms);
/* Polls until `met`, and abandons the script if that takes longer. */
void script_wait(
    struct script *s, bool (*met)(const struct script *s), uint64_t limit_ms);

struct cl_catalog;
/* 0 if the catalog has no such table. */
uint32_t script_table_id(const struct cl_catalog *c, const char *table);
/* The node's replica of the table's group, or NULL. */
struct st_group *script_group(
    const struct script *s, uint32_t node, const char *table);
/* The node that leads `three`. Without one it abandons the script. */
uint32_t script_leader(struct script *s);
/* Transfers the leadership of `three` to that node. */
void script_lead_at(struct script *s, uint32_t node);
uint32_t script_member(const struct script *s, uint32_t node);
/* Whether a transaction is prepared in the group of `fast`. */
bool script_fast_has_part(const struct script *s);
/* For held.when: keeps the second gateway at its catalog. */
bool script_brings_catalog(
    const struct script *s, const struct script_frame *f);

#endif
