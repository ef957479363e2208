/* What exec_foreign.c, exec_gone.c, exec_ties_end.c and exec_cascade.c share.
 */
#ifndef SQL_EXEC_CONSTRAINT_TIES_INT_H
#define SQL_EXEC_CONSTRAINT_TIES_INT_H

#include "sql/constraint/ahead.h"
#include "sql/constraint/deferred.h"
#include "sql/exec/exec_int.h"

/* A key that rows of the child need. */
struct sql_need {
	struct str key;
	const struct val *row; /* the first of them */
	uint64_t seq;
	bool kept; /* all of them have only changed their primary keys */
};

/* What a referential action does to a child, as far as other actions care. */
enum sql_action_effect {
	SQL_ACTION_UNKNOWN,
	SQL_ACTION_POSTPONES, /* it only notes a later check */
	SQL_ACTION_READS,
	SQL_ACTION_DELETES,
	SQL_ACTION_SETS,   /* columns on which nothing else depends */
	SQL_ACTION_CLEARS, /* the same, and it cannot fail */
	SQL_ACTION_ORDERED /* anything else */
};

/* A foreign key that the statement has met, from either side. */
struct sql_tie {
	struct sql_foreign *k;
	bool waits;          /* its checks are deferred */
	bool released;       /* a key of its parent has gone */
	bool acting;         /* an action on its children is running */
	bool captured;       /* an action has filled transition tables */
	uint64_t events_end; /* of the AFTER events that its actions queued */
	struct sql_need *needs;
	uint32_t n, cap;
	struct map *needed;        /* positions in `needs`, from 1 */
	enum sql_lock_order order; /* of the needs, as of their rows */
	/* The first row that the statement made refer to a key, by that key;
	 * see note_reference. NULL: none. */
	struct map *references;
	struct sql_indexes indexes; /* of the child */
	uint32_t round;             /* the last with a key of its own */
	struct sql_tie *next;
	bool *assigned[2]; /* as in sql_change, ON DELETE and ON UPDATE */
	enum sql_action_effect effects[2]; /* ON DELETE and ON UPDATE */
};

/* A key that no row of the parent has any more. */
struct sql_gone {
	struct sql_tie *tie;
	struct str key;
	const struct val *was;  /* its values, by pair, ... */
	const struct val *next; /* ... and, of an UPDATE, those to be */
	struct str to;          /* the key of the UPDATE's row now */
	/* A child that the statement made refer to the key before it went. */
	const struct val *new_child;
	struct sql_gone *later; /* in its list */
	/* Not 0: rows of this step exchange keys, so that the children of all
	 * of them have to move at the same time. */
	uint32_t exchange;
	uint64_t position; /* AFTER events that come before its action */
	uint64_t first_event, end_event; /* the AFTER events of its row */
	bool same_row;                   /* in a step: as the one before it */
};

struct sql_gone_list {
	struct sql_gone *first, *last;
};

/* All that the statement has noted. */
struct sql_family {
	struct sql_tie *ties;
	struct arena *arena; /* of what is noted */
	/* Keys that went: in the last step, and before (exec_gone.c). */
	struct sql_gone_list step, *rounds;
	uint32_t round, n_rounds, cap_rounds;
	uint32_t n_exchanges;
	bool any_gone;
	bool alternates; /* actions run at their positions among the triggers */
	struct map *unplaced; /* written row -> its first key; may be NULL */
	/* Checks of deferrable unique indexes that are not deferred; or NULL.
	 */
	struct sql_deferred *claims;
	struct sql_gone *left; /* that must have no children in the end */
	uint32_t n_left, cap_left;
	uint64_t n_needs;              /* of all ties */
	struct sql_check_order *order; /* NULL without triggers */
};

struct sql_late_index {
	const struct cl_index *index;
	struct ex_index *open;
	bool waits; /* for COMMIT, else for the end of the statement */
};

struct sql_ties {
	struct sql_tie **up, **down; /* to parents; from children */
	uint32_t n_up, n_down;
	/* For each of `down`: its key, reading parents from rows of `table`. */
	const struct sql_foreign **as_parent;
	const struct cl_table *table;
	struct sql_late_index *late; /* its deferrable unique indexes */
	uint32_t n_late;
	/* Bit by bit: all foreign keys that refer to the table, and to what
	 * goes with its rows, do something about a DELETE, and nothing to other
	 * rows of the table. */
	bool apart;
};

/* Is anything done to children when their parent is deleted? */
static inline bool
sql_acts(const struct cl_foreign *f)
{
	return f->on_delete != CL_NO_ACTION && f->on_delete != CL_RESTRICT;
}

/* ---- exec_ties_end.c ---- */
/* An action runs the child's defaults, checks and BEFORE triggers, which must
 * not get the privileges of the role that changes the parent. */
struct err *sql_as_child_owner(struct sql_exec *x, const struct sql_tie *t,
    bool on_update, struct err *(*action)(void *arg), void *arg);

/* ---- exec_foreign.c ---- */
/* Queues a check of the foreign key for COMMIT. */
struct err *sql_tie_defer(struct sql_exec *x, const struct sql_tie *t,
    enum sql_check_kind kind, struct str key);
/* Returns whether the parents of these rows can be looked up before the rows
 * are written: the rows give up no key, and cannot be parents of each other. */
bool sql_ties_only_need(const struct sql_ties *ties, struct arena *a,
    struct sql_edit *const *es, uint32_t n);
/* Adds the parents that the statement will lock for the edits that are done.
 * Returns false if one of the rows cannot have a parent. */
bool sql_ties_parents(const struct sql_exec *x, const struct sql_ties *ties,
    struct arena *a, struct sql_edit *const *es, uint32_t n,
    struct sql_ahead *out);

/* ---- check_order.c ---- */
/* Follows the noting of e, which has added the needs from `first` on. */
void sql_needs_added(struct sql_exec *x, const struct cl_table *t,
    const struct sql_edit *e, uint64_t first);
/* Says how many AFTER events precede the checks of that written row. */
void sql_needs_place(struct sql_exec *x, const struct cl_table *t,
    const struct sql_edit *e, uint64_t position);
uint64_t sql_need_position(const struct sql_exec *x, const struct sql_need *n);

/* ---- action_order.c ---- */
/* Whether g's action may run before that of an earlier key of another foreign
 * key of the same child. */
bool sql_action_may_pass(struct sql_exec *x, const struct sql_gone *g,
    const struct sql_gone *earlier);

/* ---- exec_gone.c ---- */
/* Keys of one foreign key that are looked after together. */
struct sql_alike {
	struct sql_gone
	    *items; /* as many as one search takes, or an exchange */
	uint32_t n, cap;
};
/* A key that goes in the step that is being written. */
void sql_gone_add(struct sql_exec *x, const struct sql_gone *g,
    const struct cl_table *t, const struct sql_edit *e);
/* Sets the position of the keys that were added with the same pointer `old`.
 * Triggers are queued only after a whole batch has been written. */
void sql_gone_place(struct sql_exec *x, const struct cl_table *t,
    const struct val *old, bool update, uint64_t first, uint64_t position);
/* Ends that step, and takes the keys whose turn it is; none: all had theirs.
 * `out` is all zero at first.  0A000 for an exchange that cannot be followed.
 */
struct err *sql_gone_take(struct sql_exec *x, struct sql_alike *out);
struct str *sql_gone_keys(
    struct arena *a, const struct sql_gone *g, uint32_t n);
/* The same keys in the form of sql_foreign.matching, if there is one. */
struct err *sql_gone_sought(struct arena *a, const struct sql_gone *g,
    uint32_t n, const struct str **out);

/* ---- trigger/queue.c ---- */
/* Puts the AFTER events of a step's rows in the order of the list, and updates
 * the positions. None of these events has fired. `a` is scratch memory. */
struct err *sql_events_reorder(
    struct sql_exec *x, struct arena *a, struct sql_gone *list);

/* ---- exec_cascade.c ---- */
/* Does to the children of keys that were taken together what the foreign key
 * says. */
struct err *sql_cascade(
    struct sql_exec *x, const struct sql_gone *g, uint32_t n);

#endif
