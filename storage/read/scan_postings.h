/* Scans by an inverted index: scan_postings.c (cursors over posting lists),
 * scan_terms.c (candidates and the top-k shortcut), scan_statistics.c and
 * scan_nearest.c (searches by distance). */
#ifndef STORAGE_READ_SCAN_POSTINGS_H
#define STORAGE_READ_SCAN_POSTINGS_H

#include "expr/inverted/request.h"
#include "expr/search/search.h"
#include "storage/read/scan_int.h"
#include "storage/rows/index_terms.h"

/* A request of SCAN_TERMS. */
struct st_scan_terms {
	const struct cl_index *index;
	struct ex_term_request request;
	bool current; /* this node makes the terms that the index is defined by
		       */
	/* The score by which a TOP program orders, if entries determine it. */
	const struct ex_search *score;
	bool decided; /* then: they also tell whether a row passes the filter */
	uint32_t
	    *rows_walk; /* 1 + a walk whose statistics come from its rows */
	const struct ex_code_query *nearest;  /* of a vector index; else NULL */
	const struct ex_proximity *proximity; /* of rectangles; else NULL */
};

/* Sets s->terms and the candidates, after st_scan_open. */
struct err *st_scan_terms_open(
    struct st_scan *s, uint32_t index, struct str request);
/* As st_scan_candidates. */
bool st_scan_by_terms(
    struct kv *kv, struct st_scan_slice *sl, uint64_t *looked);
bool st_scan_statistics(
    struct kv *kv, struct st_scan_slice *sl, uint64_t *looked);
bool st_scan_nearest(struct kv *kv, struct st_scan_slice *sl, uint64_t *looked);
/* Returns false if the index cannot serve the scan's EX_TERM_NEAREST. */
bool st_scan_nearest_open(const struct st_scan *s, struct st_scan_terms *t);
/* In a thread, gives a slice its full time again. */
void st_scan_restart_clock(struct st_scan_slice *sl);

/* ---- scan_postings.c ---- */

/* A row that a posting list names. */
struct st_posting {
	struct str pk;
	uint16_t slot;
};

/* A cursor over the rows that satisfy a term query, in primary key order. */
struct st_cursor {
	enum ex_term_op op;
	struct st_cursor **args; /* AND, OR, SOME */
	uint32_t n_args, least;
	const struct st_posting *bound; /* in a SOME: its last result */
	uint32_t agreed;   /* in an AND: the rows since it last ruled one out */
	struct str prefix; /* of its keys */
	bool shared; /* it passes no row that the whole query goes on to find */
	bool begun, ended;
	struct st_posting at;
	struct str value;   /* IS: of the entry */
	struct kv_cur *cur; /* IS */
	struct st_posting
	    *list; /* PREFIX: all rows from the first position on */
	uint32_t n, cap, next;
};

/* The cursors of one walk in one slice. */
struct st_postings {
	struct st_scan_slice *slice;
	struct kv *kv; /* the current entries, also in a snapshot */
	struct st_cursor *query;
	/* Rows that are candidates whatever their entries say: those that have
	 * changed since the snapshot, and those with too many terms. */
	struct st_cursor *changed, *always;
	struct st_cursor **leaves;
	uint32_t n_leaves, cap_leaves;
	uint64_t listed; /* entries that were read for lists */
	bool overflowed; /* one list was too long, and is EX_TERM_ANY */
	struct buf from; /* the lowest primary key that is not done */
	struct buf key, scratch;
	bool has_and; /* so that a bound need not be a match */
	/* The terms of an AND tend to occur together, as those of a word do,
	 * and the filter is cheap. */
	bool correlated;
};

/* Opens the cursors at the scan's position. Returns false if the index is of no
 * use there. The caller closes them in either case. */
bool st_postings_open(struct st_postings *p, struct kv *kv,
    struct st_scan_slice *sl, const struct ex_term_query *query);
/* Returns a cursor that st_postings_has may be asked about. */
struct st_cursor *st_postings_leaf(
    struct st_postings *p, const struct ex_term_query *leaf);
void st_postings_close(struct st_postings *p);
/* Moves the rest of the page to a thread if a list was too long for the node's
 * loop, and returns whether it did. The slice ends then. */
bool st_postings_need_thread(struct st_postings *p);

enum st_postings_step {
	ST_POSTINGS_END,
	ST_POSTINGS_FOUND, /* a candidate in a slot that is asked for */
	ST_POSTINGS_PASSED /* another row, so that the caller can stop */
};
/* Sets p->key to the key of the next row. No candidate lies before it. */
enum st_postings_step st_postings_next(struct st_postings *p);
/* Whether the row at p->key is in the cursor's list. */
bool st_postings_has(struct st_postings *p, struct st_cursor *leaf);

#endif
