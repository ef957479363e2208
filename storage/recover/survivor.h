/* The data of a node that has outlived its cluster. A recovery reads it from a
 * local data directory, or from a node that was started with --offer. Its only
 * write is the fence, which keeps the node from starting again. */
#ifndef STORAGE_RECOVER_SURVIVOR_H
#define STORAGE_RECOVER_SURVIVOR_H

#include "storage/runtime/conn.h"
#include "storage/runtime/peer.h"

#define ST_KEY_PREDECESSOR STR("p")
#define ST_KEY_SUCCESSOR   STR("s")

/* For an error of a call to another new node, whose address it takes. */
#define ST_RC_TEAM_HINT                                                        \
	"See the output of node %s. Remove the cause, and repeat the command " \
	"on all new nodes."

struct st_survivor {
	struct st_node *client; /* for connections and scratch memory */
	const char *name;       /* a directory or an address */
	struct engine *engine;  /* NULL: it is remote */
	/* st_peer_call, except in tests. */
	struct err *(*call)(struct st_node *n, struct arena *a, struct str addr,
	    enum cl_msg_kind kind, const void *msg, uint64_t deadline_us,
	    struct st_reply_msg *out);
	struct st_identity id;
	bool witness;
	bool is_new; /* it is a new node's directory instead (team.h) */
	struct str successor; /* the id that an earlier recovery has left */
};

/* Whether the name is HOST:PORT or unix:PATH, rather than a directory. */
bool st_survivor_is_remote(const char *name);
/* The caller sets `client` and `name`, and closes it even after an error. */
struct err *st_survivor_open(struct st_survivor *s, struct arena *a);
void st_survivor_close(struct st_survivor *s);
/* Reads a record of KV_META. out->p is NULL if there is none. */
struct err *st_survivor_get(
    struct st_survivor *s, struct arena *a, struct str key, struct str *out);
struct err *st_survivor_fence(
    struct st_survivor *s, struct arena *a, struct str successor);

/* The keys from <= key < to. If it has slots, a reader may pass over the rows
 * of other slots. */
struct st_rc_range {
	struct str from, to;
	struct cl_slot_span *slots;
	uint32_t n_slots;
};

/* Reads the records of a file in key order. */
struct st_rc_reader {
	struct st_survivor *survivor;
	struct arena *arena;
	enum kv_file file;
	struct buf from, page;
	struct st_rc_range range;
	struct cur rest;
	bool more;
	/* Valid until the next call. The key is empty at the end. */
	struct str key, value;
};
/* Moves to the first record in [from, to). */
struct err *st_rc_reader_open(struct st_rc_reader *r, struct st_survivor *s,
    struct arena *a, enum kv_file file, struct str from, struct str to);
/* As st_rc_reader_open for rows. The range must outlive the reader. */
struct err *st_rc_reader_open_rows(struct st_rc_reader *r,
    struct st_survivor *s, struct arena *a, struct st_rc_range range);
struct err *st_rc_reader_next(struct st_rc_reader *r);

/* ---- in the node ---- */

/* At a start: refuses a fenced directory, and loads n->predecessor. */
struct err *st_survivor_check(struct st_node *n, struct arena *a);
/* Instead of starting: answers recoveries until the node is stopped. */
struct err *st_offer(struct st_node *n, struct arena *a);
struct err *st_offer_serve(struct st_request *r);

#endif
