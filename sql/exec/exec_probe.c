/* What the entries of a unique or global index say of some values: one scan, of
 * the places where these lie.
 *
 * The places answer at different moments.  A row that goes from one of the
 * values to another meanwhile may be named by both or by neither, and by
 * neither again however often one looks.  So without a snapshot, an answer
 * about several values counts only if no entry was written in these places
 * while it was given. */
#include "base/mutate.h"
#include "cluster/key.h"
#include "sql/access/usage.h"
#include "sql/exec/exec_int.h"

struct look {
	struct sql_source *src;
	struct arena *arena;
	struct sql_scan_req req;
	uint32_t column;
	uint64_t changes; /* when it began */
	bool in_snapshot;
};

/* The entries of one value lie together, and need no such care. */
static struct err *
ask_changes(const struct look *l, uint64_t *changes)
{
	*changes = 0;
	if (l->req.n_places == 1 || l->in_snapshot)
		return NULL;
	ASSERT(!l->src->lags);
	return l->src->ops->changes(l->src, l->arena, &l->req, changes);
}

static struct err *
look_begin(struct look *l, const struct sql_probe *p)
{
	uint32_t n = p->n_values;
	struct cl_key_range *r = NEW_N(l->arena, struct cl_key_range, n);
	struct sql_network net = {0};

	ASSERT(n > 0 && n <= CL_RANGES_MAX);
	if (n > 1 && l->src->ops->network)
		l->src->ops->network(l->src, p->entries, &net);
	l->in_snapshot = net.one_snapshot;
	for (uint32_t i = 0; i < n; i++)
		r[i] = (struct cl_key_range){
		    p->values[i], cl_key_after_prefix(l->arena, p->values[i])};
	l->column = p->entries->n_columns; /* the last: ids are places */
	l->req = (struct sql_scan_req){.table = p->entries,
	    .columns = &l->column,
	    .n_columns = 1,
	    .start = r[0].start,
	    .end = r[n - 1].end,
	    .among = r,
	    .n_among = n > 1 ? n : 0,
	    .places = p->values,
	    .n_places = n,
	    .ordered = true,
	    .in_snapshot = true};
	return ask_changes(l, &l->changes);
}

static struct err *
look_end(const struct look *l, enum sql_probed *how)
{
	uint64_t now;

	TRY(ask_changes(l, &now));
	*how = now == l->changes || mutate("probe_unsteady")
		   ? SQL_PROBE_SURE
		   : SQL_PROBE_WRITTEN;
	return NULL;
}

/* A replica refuses the scan while it may still be applying the index's build.
 * A value that the transaction has reused has two rows, but only one entry. */
static struct err *
look_failed(const struct look *l, struct err *e, enum sql_probed *how)
{
	*how = SQL_PROBE_WRITTEN;
	return (l->src->lags &&
		   err_is(e, ERRCODE_OBJECT_NOT_IN_PREREQUISITE_STATE)) ||
		       err_has_reason(e, ERR_REASON_KEY_REUSED)
		   ? NULL
		   : e;
}

struct err *
sql_probe_owners(struct sql_exec *x, struct arena *a, const struct sql_probe *p,
    struct sql_owners *out, enum sql_probed *how)
{
	struct look l = {.src = x->src, .arena = a};
	struct sql_scan *sc;
	struct err *e;
	bool more;

	out->n = 0;
	*how = SQL_PROBE_MANY;
	TRY(look_begin(&l, p));
	l.req.limit = SQL_GET_BATCH + 1;
	TRY(x->src->ops->scan_open(x->src, a, &l.req, &sc));
	for (;;) {
		struct sql_row entry;

		e = x->src->ops->scan_next(sc, a, &entry, &more);
		if (e || !more || out->n == SQL_GET_BATCH)
			break;
		out->keys[out->n++] = arena_str(x->arena, entry.vals[0].u.s);
	}
	x->src->ops->scan_close(sc);
	if (e)
		return look_failed(&l, e, how);
	if (more)
		return NULL;
	out->n = sql_distinct_keys(out->keys, out->n);
	sql_count_searches(x->src, p->entries, p->n_values, out->n);
	return look_end(&l, how);
}

struct err *
sql_probe_count(struct sql_exec *x, struct arena *a, const struct sql_probe *p,
    uint64_t *count, enum sql_probed *how)
{
	struct look l = {.src = x->src, .arena = a};
	struct err *e;

	TRY(look_begin(&l, p));
	l.req.count_only = true;
	e = x->src->ops->scan_count(x->src, a, &l.req, count);
	sql_count_searches(x->src, p->entries, p->n_values, e ? 0 : *count);
	return e ? look_failed(&l, e, how) : look_end(&l, how);
}
