/* Drives the trials of a batch, in passes, until none of them is pending. */
#include "sql/exec/batch/batch_int.h"
#include "sql/exec/spill/temp.h"

#define PENDING "03000" /* SQL statement not yet complete */
/* Each level of nesting or of recursion takes one pass. */
#define PASSES_MAX      32u
#define FUEL            20000u
#define WORK_MEM_FACTOR 4u  /* for the rows that one batch has fetched */
#define MEMORY_SHARES   32u /* of the statement's memory limit */
#define BACKOFF_MAX     (16 * SQL_PREFETCH_ROWS)

size_t
sql_batch_memory(struct sql_exec *x)
{
	size_t work_mem = sql_temp_work_mem(sql_temp_of(x));
	size_t all =
	    x->env->memory_max ? x->env->memory_max : SQL_MEMORY_DEFAULT;

	return work_mem < all / MEMORY_SHARES ? work_mem : all / MEMORY_SHARES;
}

bool
sql_batch_is_full(struct sql_prefetch *p)
{
	p->full |= arena_bytes(p->arena) > p->bytes_max;
	return p->full;
}

void
sql_requests_add(struct arena *a, struct sql_requests *l, struct sql_request *r)
{
	l->items = arena_more(a, l->items, l->n, &l->cap, sizeof *l->items);
	l->items[l->n++] = r;
}

/* ---- how a trial ends ---- */

/* A cancellation, a conflict or a failure of the cluster concerns the whole
 * statement, and the source may not report it a second time. */
bool
sql_is_local_error(const struct err *e)
{
	static const char *const classes[] = {
	    "08", "40", "57", "58", "72", "XX"};

	for (size_t i = 0; i < sizeof classes / sizeof *classes; i++)
		if (strncmp(e->sqlstate, classes[i], 2) == 0)
			return false;
	return e->severity == ERR_ERROR &&
	       !err_is(e, ERRCODE_LOCK_NOT_AVAILABLE);
}

struct err *
sql_defer_pending(
    const struct sql_exec *trial, struct err *e, struct err **pending)
{
	if (!e || !err_is(e, PENDING))
		return e;
	*pending = trial->trial->pending;
	return NULL;
}

struct err *
sql_trial_refuse(const struct sql_exec *trial)
{
	return trial->trial->refused;
}

struct err *
sql_trial_spend(const struct sql_exec *trial)
{
	struct sql_prefetch *p = trial->trial;

	if (p->fuel == 0) {
		p->full = true;
		return p->refused;
	}
	p->fuel--;
	return NULL;
}

bool
sql_trial_keeps(const struct sql_exec *trial, const struct err *e)
{
	return e == trial->trial->pending || e == trial->trial->refused;
}

/* ---- one batch ---- */

struct batch {
	uint32_t *rows; /* that are pending, in order */
	uint32_t n;
	uint32_t failed;
};

static struct err *
run_pass(struct sql_trials *t, struct sql_exec *trial, struct batch *b)
{
	struct sql_prefetch *p = t->state;
	uint32_t left = 0;

	for (uint32_t i = 0; i < b->n; i++) {
		struct err *e;

		p->fuel = FUEL;
		e = p->full ? p->pending : t->fn(t->arg, trial, b->rows[i]);
		if (e && !sql_is_local_error(e))
			return e;
		if (sql_batch_is_full(p) || (e && err_is(e, PENDING)))
			b->rows[left++] = b->rows[i];
		else if (e)
			b->failed++;
	}
	b->n = left;
	return NULL;
}

static struct err *
run_passes(struct sql_trials *t, struct batch *b)
{
	struct sql_prefetch *p = t->state;

	for (uint32_t pass = 0; pass < PASSES_MAX && b->n && !p->full; pass++) {
		struct sql_exec *trial;

		for (struct sql_batch_fetch *f = p->fetches; f; f = f->next)
			TRY(sql_fetch_serve(f));
		trial = sql_nested_open(p->x, NULL, NULL);
		trial->trial = p;
		TRY(sql_nested_close(trial, run_pass(t, trial, b)));
	}
	return NULL;
}

static void
back_off(struct sql_prefetch *p, uint32_t rows)
{
	p->backoff = 2 * p->backoff + rows;
	if (p->backoff > BACKOFF_MAX)
		p->backoff = BACKOFF_MAX;
	p->skip = p->backoff;
}

/* Adapts the next batches to the outcome of one of n rows, of which the first
 * `done` need no other trial. */
static void
adapt(struct sql_prefetch *p, const struct batch *b, uint32_t n, uint32_t done)
{
	if (p->full) {
		p->window = done > n / 4 ? done - done / 4 : n / 4;
		if (p->window < 2) {
			p->window = 2;
			back_off(p, 1);
		}
	} else if (b->failed + b->n == n) {
		back_off(p, n);
	} else {
		p->backoff = 0;
		if (p->window < SQL_PREFETCH_ROWS &&
		    arena_bytes(p->arena) < p->bytes_max / 2)
			p->window += p->window / 2;
	}
}

static struct err *
run_batch(struct sql_trials *t, uint32_t first, uint32_t n, uint32_t *until)
{
	struct sql_prefetch *p = t->state;
	struct batch b = {.rows = NEW_N(p->arena, uint32_t, n), .n = n};
	struct err *e;

	for (uint32_t i = 0; i < n; i++)
		b.rows[i] = first + i;
	p->batch = ++sql_states_of(sql_home(p->x, NULL))->batches;
	p->full = false;
	e = run_passes(t, &b);
	*until = p->full && b.n ? b.rows[0] : first + n;
	adapt(p, &b, n, *until - first);
	for (struct sql_batch_fetch *f = p->fetches; f; f = f->next) {
		f->requests = NULL;
		f->open = (struct sql_requests){0};
	}
	arena_reset(p->arena);
	return e;
}

static struct sql_prefetch *
prefetch_new(struct sql_exec *x)
{
	struct sql_prefetch *p = NEW(x->arena, struct sql_prefetch);

	p->x = x;
	p->chains = map_new(x->arena);
	p->pending = ERR(x->arena, PENDING, "a subquery waits for its batch");
	p->refused = ERR(x->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "a subquery cannot run in a batch");
	p->window = SQL_PREFETCH_ROWS;
	p->arena = arena_new(x->work, "subquery batch");
	p->bytes_max = WORK_MEM_FACTOR * sql_batch_memory(x);
	return p;
}

/* Inside a trial, the needs of the rows join those of the enclosing batch. */
static struct err *
join_batch(struct sql_trials *t, uint32_t first, uint32_t end)
{
	struct sql_prefetch *p = t->x->trial;
	struct err *pending = NULL;

	for (uint32_t i = first; i < end; i++) {
		struct err *e =
		    sql_defer_pending(t->x, t->fn(t->arg, t->x, i), &pending);

		if (e && !sql_is_local_error(e))
			return e;
		if (sql_batch_is_full(p))
			return p->refused;
		/* The trial will not get past this row. */
		if (e && i == first)
			return e;
		if (e)
			break;
	}
	return pending;
}

struct err *
sql_prefetch(
    struct sql_trials *t, uint32_t first, uint32_t end, uint32_t *until)
{
	uint32_t n = end - first;
	struct sql_prefetch *p;

	ASSERT(first < end);
	*until = end;
	if (t->x->trial)
		return join_batch(t, first, end);
	if (n == 1)
		return NULL;
	p = t->state = t->state ? t->state : prefetch_new(t->x);
	for (*until = first; *until == first && !p->skip;)
		TRY(run_batch(t, first, n < p->window ? n : p->window, until));
	if (*until == first) {
		n = n < p->skip ? n : p->skip;
		p->skip -= n;
		*until += n;
	}
	return NULL;
}
