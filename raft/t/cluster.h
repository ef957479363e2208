/* A Raft group in memory: the smallest complete driver of the library. Nothing
 * happens by itself. A test decides when each node flushes, applies or crashes,
 * and which messages arrive. Every step checks the safety of the whole group.
 */
#ifndef RAFT_T_CLUSTER_H
#define RAFT_T_CLUSTER_H

#include "raft/raft.h"

#define NODES    5u /* their ids are 1 to NODES */
#define LOG_MAX  128u
#define MAIL_MAX 256u
#define BATCH    3u /* entries in one append */

struct entry {
	struct raft_term term;
	unsigned voters; /* a new set, as bits by id; or 0 */
};

enum mail_kind { VOTE, VOTED, APPEND, ACK, HEARTBEAT };

struct mail {
	enum mail_kind kind;
	uint32_t from, to;
	uint32_t incarnation; /* of the node that sent the request */
	struct raft_vote_request request;
	struct raft_vote_reply reply;
	struct raft_append append;
	struct entry entries[BATCH];
	struct raft_ack ack;
	/* How far a follower has come with an append that waits for a flush. */
	uint32_t taken;
	uint64_t upto;
	bool accepted;
	struct raft_position rival;
};

struct disk {
	struct raft_term vote;
	struct entry log[LOG_MAX + 1]; /* by index; compaction keeps them */
	uint64_t last, applied, compacted;
};

struct node {
	uint32_t id, incarnation;
	struct raft *raft;
	const struct raft_status *s;
	struct disk disk;
	struct entry log[LOG_MAX + 1];
	uint64_t unflushed_vote; /* its number; or 0 */
	bool asked;              /* this round's requests have left */
	struct mail waiting[MAIL_MAX];
	uint32_t n_waiting;
	bool isolated;
	/* A read that waits for a ReadIndex round. */
	struct {
		struct raft_term term;
		uint64_t round, index, least;
	} read;
};

struct cluster {
	struct arena *arena;
	struct node nodes[NODES + 1];
	unsigned first_voters;
	struct mail mail[MAIL_MAX];
	uint32_t n_mail;
	struct entry committed[LOG_MAX + 1];
	uint64_t n_committed;
	uint64_t now_us;
	unsigned elections, truncations, snapshots, reads;
};

/* Nodes 1 to `voters` vote. arena_free(c->arena) ends the cluster. */
struct cluster *cluster_new(uint32_t voters);

void campaign(struct cluster *c, uint32_t id);
/* Ends the round of a campaign that still waits for replies. */
void time_out(struct cluster *c, uint32_t id);
/* These do nothing unless the node leads, and may do so now. */
void propose(struct cluster *c, uint32_t id);
void toggle_voter(struct cluster *c, uint32_t id, uint32_t member);
void begin_read(struct cluster *c, uint32_t id);
void heartbeat(struct cluster *c, uint32_t id);
void transfer(struct cluster *c, uint32_t id, uint32_t successor);

void flush(struct cluster *c, uint32_t id);
void compact(struct cluster *c, uint32_t id);
/* Restarts the node from its disk. */
void crash(struct cluster *c, uint32_t id);

/* These take a position in c->mail. The sender notices a lost append. */
void deliver(struct cluster *c, uint32_t at);
void lose(struct cluster *c, uint32_t at);
void duplicate(struct cluster *c, uint32_t at);
/* Flushes and delivers in order, until nothing is left to do. It discards the
 * mail of isolated nodes. */
void settle(struct cluster *c);

#endif
