/* Foreign keys: how a row's parent is found, and a row's children.  What is
 * done about them is in exec_foreign.c.
 *
 * That a key is there is said by one row: the parent itself, or, where a unique
 * index is referred to, the value's entry (cl_index.entries).  That row is what
 * transactions rely on, and lock. */
#ifndef SQL_CONSTRAINT_FOREIGN_H
#define SQL_CONSTRAINT_FOREIGN_H

#include "sql/sql.h"

/* One made ready; read-only. */
struct sql_foreign {
	const struct cl_foreign *f;
	const struct ex_env *ex; /* casts of moments depend on the time zone */
	const struct cl_table *child, *parent;
	const struct cl_table *key; /* whose rows are the keys */
	/* By pair of columns: their places in both tables. */
	const uint32_t *at, *ref_at;
	const uint32_t *pair; /* by column of `key`'s primary key, or with
				 PERIOD of its index */
	/* Children are found by an index, by their primary key (NULL), or by
	 * looking at all (`order` NULL); the pair by column of it. */
	const struct cl_index *index;
	const uint32_t *order;
	/* Of a partitioned parent (foreign_route.h); otherwise NULL. */
	struct sql_foreign_routes *routes;
	/* By pair: the locale by which the parent's column compares. NULL
	 * unless the index can find a parent that is not equal in that sense.
	 */
	const struct str *equality;
	/* The same, if the index can miss an equal parent (foreign_loose.h). */
	const struct str *loose;
	/* The form in which actions and restrictions search for children, if
	 * they compare otherwise (foreign_loose.h). It finds no parents. */
	const struct sql_foreign *matching;
	bool by_value; /* such a form whose keys hold no equality keys */
};

static inline bool
sql_foreign_is_open(const struct sql_foreign *k)
{
	return k->child->open || k->parent->open;
}

/* The columns that are compared for equality: all but a PERIOD. */
static inline uint32_t
sql_foreign_n_equal(const struct cl_foreign *f)
{
	return f->n_columns - f->period;
}

/* Lives in `a`; `ex` and the catalog must outlive it. */
struct err *sql_foreign_open(struct arena *a, const struct ex_env *ex,
    const struct cl_catalog *c, const struct cl_foreign *f,
    struct sql_foreign **out);

/* Would an index with these columns in front find children? */
bool sql_foreign_fits(
    const uint32_t *columns, uint32_t n, const uint32_t *ids, uint32_t n_ids);

/* ---- foreign_value.c ---- */
/* May a column of one type refer to one of the other? Where many values of the
 * child's may refer to one of the parent's, no index finds them. */
enum sql_comparable { SQL_INCOMPARABLE, SQL_ONE_TO_ONE, SQL_MANY_TO_ONE };
enum sql_comparable sql_foreign_types(uint32_t child, uint32_t parent);
/* The rule instead where one of the tables is open. */
bool sql_foreign_same_tag(uint32_t x, uint32_t y);

/* Does a row of the child refer to a parent? In part: some of its columns are
 * NULL, and MATCH FULL does not have that. */
enum sql_refers { SQL_REFERS, SQL_REFERS_NOT, SQL_REFERS_IN_PART };
enum sql_refers sql_foreign_refers(
    const struct sql_foreign *k, const struct val *row);

/* The key that a child's row refers to, or that a parent's row is; rows by
 * column of their tables. *out empty: none, as there is a NULL, or since the
 * parent's type has no such value. */
struct err *sql_foreign_of_child(struct arena *a, const struct sql_foreign *k,
    const struct val *row, struct str *out);
struct err *sql_foreign_of_parent(struct arena *a, const struct sql_foreign *k,
    const struct val *row, struct str *out);
/* Appends bytes that are the same for rows that are equal by k->equality. `at`
 * is k->at or k->ref_at. */
struct err *sql_foreign_spelling(struct arena *a, const struct sql_foreign *k,
    const struct val *row, const uint32_t *at, struct buf *out);
/* The key of a parent's values, which are by pair. */
struct err *sql_foreign_of_values(struct arena *a, const struct sql_foreign *k,
    const struct val *vals, struct str *out);
/* Back to values, by pair, of the parent's types. */
struct err *sql_foreign_values(struct arena *a, const struct sql_foreign *k,
    struct str key, struct val *vals);
/* Such a value as the child's column has it; false: it has none. */
bool sql_foreign_as_child(
    struct arena *a, const struct sql_foreign *k, uint32_t pair, struct val *v);

/* ---- foreign.c ---- */
/* The children that refer to one of some keys, one after the other. */
struct sql_children;
struct sql_children_req {
	const struct str *keys;
	uint32_t n_keys; /* 1 at least; sql_children_most at most */
	bool whole;      /* all columns are wanted, else those of the key */
	bool fresh;      /* with what the statement itself has written */
	/* With PERIOD: the parents that remain. NULL: they are to be read. */
	struct sql_periods *cover;
};
#define SQL_CHILDREN_BYTES (64u << 10) /* of the keys of one search */
/* How many of n keys one search can be about. */
uint32_t sql_children_most(const struct str *keys, uint32_t n);
struct err *sql_children_open(const struct sql_foreign *k,
    struct sql_source *src, struct arena *a, const struct sql_children_req *req,
    struct sql_children **out);
/* Stored values by column of the child's table, NULL where not asked for. */
struct err *sql_children_next(
    struct sql_children *c, struct arena *a, struct sql_row *row, bool *more);
void sql_children_close(struct sql_children *c);
/* Whether there is any such child.  It waits for one that another transaction
 * is changing. */
struct err *sql_children_any(const struct sql_foreign *k,
    struct sql_source *src, struct arena *a, const struct sql_children_req *req,
    bool *found);
/* Which of the keys a parent has.  With `stays` they are locked, and COMMIT
 * requires them to be still there. */
struct err *sql_foreign_parents(const struct sql_foreign *k,
    struct sql_source *src, struct arena *a, const struct str *keys, uint32_t n,
    bool stays, bool *found);
/* As with `stays`. `busy` is as in struct sql_lock_req, and may be NULL. */
struct err *sql_foreign_lock_parents(const struct sql_foreign *k,
    struct sql_source *src, struct arena *a, const struct str *keys, uint32_t n,
    bool *busy, bool *found);
/* As with `stays`, but locks nothing. It is for the parents of children that
 * only change their primary keys. */
struct err *sql_foreign_kept_parents(const struct sql_foreign *k,
    struct sql_source *src, struct arena *a, const struct str *keys, uint32_t n,
    bool *found);
/* For a foreign key with `equality`. Clears found[i] unless the parent of child
 * rows[i] also has equal columns. It skips rows whose flag is clear. */
struct err *sql_foreign_recheck(const struct sql_foreign *k,
    struct sql_source *src, struct arena *a, const struct val *const *rows,
    uint32_t n, bool *found);
/* Likewise. Sets *found to whether such a child lacks an equal parent. */
struct err *sql_children_unequal(const struct sql_foreign *k,
    struct sql_source *src, struct arena *a, const struct sql_children_req *req,
    bool *found);

/* Looks at all children while others write; 23503 for the first that had no
 * parent at some moment. `from` may be NULL. */
struct sql_position;
struct err *sql_foreign_validate(struct arena *a, const struct sql_env *env,
    const struct sql_foreign *k, struct sql_source *src,
    struct sql_position *from);

/* Does one of the table's foreign keys, or one that refers to it, look at the
 * column? */
bool sql_foreign_needs(
    const struct cl_catalog *c, const struct cl_table *t, uint32_t column);

/* "(a, b)=(1, 2)" for a key that is referred to. */
struct err *sql_foreign_key_text(struct arena *a, const struct ex_env *ex,
    const struct sql_foreign *k, struct str key, const char **out);
/* 23503, for a row of the child without parent, and for a key that has
 * children: its values by pair. */
struct err *sql_orphan_error(struct arena *a, const struct sql_env *env,
    const struct sql_foreign *k, const struct val *row);
struct err *sql_referenced_error(struct arena *a, const struct sql_env *env,
    const struct sql_foreign *k, const struct val *vals);

#endif
