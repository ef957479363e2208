#include "sql/constraint/deferred.h"

#include "base/map.h"

/* One SET CONSTRAINTS. */
struct mode {
	uint32_t constraint; /* 0: all */
	bool wait;
	size_t at; /* the length of the log at that time */
};

struct sql_deferred {
	struct arena *arena;
	struct buf log; /* of checks */
	struct mode *modes;
	uint32_t n_modes, cap_modes;
	const struct cl_catalog **catalogs;
	uint32_t n_catalogs, cap_catalogs;
	bool running, restricted;
};

struct sql_deferred *
sql_deferred_new(struct arena *a, const struct spill *spill)
{
	struct sql_deferred *d = NEW(a, struct sql_deferred);

	d->arena = arena_new(a, "deferred checks");
	if (spill)
		arena_spill(d->arena, spill);
	buf_init(&d->log, d->arena);
	return d;
}

struct err *
sql_deferred_add(
    struct sql_deferred *d, struct arena *a, const struct sql_deferred_check *c)
{
	struct err *e;

	if (d->restricted && c->kind != SQL_CHECK_UNIQUE)
		return ERR(a, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "cannot fire deferred trigger within security-restricted "
		    "operation");
	if (d->log.len + c->key.len > SQL_DEFERRED_BYTES_MAX - CL_KEY_MAX)
		return err_hint(ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
				    "too many deferred constraint checks"),
		    "Use SET CONSTRAINTS ALL IMMEDIATE before the writes, or "
		    "smaller transactions.");
	buf_u8(&d->log, (uint8_t)c->kind);
	buf_le32(&d->log, c->constraint);
	buf_le32(&d->log, c->table);
	buf_lenstr(&d->log, c->key);
	e = arena_check(d->arena);
	return e ? err_copy(a, e) : NULL;
}

uint32_t
sql_deferred_keep_catalog(struct sql_deferred *d, const struct cl_catalog *c)
{
	if (!d->n_catalogs || d->catalogs[d->n_catalogs - 1] != c) {
		d->catalogs = arena_more(d->arena, d->catalogs, d->n_catalogs,
		    &d->cap_catalogs, sizeof c);
		d->catalogs[d->n_catalogs++] = c;
		cl_catalog_keep(
		    cl_catalog_ref((struct cl_catalog *)(uintptr_t)c),
		    d->arena);
	}
	return d->n_catalogs - 1;
}

const struct cl_catalog *
sql_deferred_catalog(const struct sql_deferred *d, uint32_t number)
{
	ASSERT(number < d->n_catalogs);
	return d->catalogs[number];
}

void
sql_deferred_restrict(struct sql_deferred *d, bool restricted)
{
	d->restricted = restricted;
}

void
sql_deferred_set_running(struct sql_deferred *d, bool running)
{
	d->running = running;
}

bool
sql_deferred_is_running(const struct sql_deferred *d)
{
	return d->running;
}

/* ---- modes ---- */

bool
sql_deferred_waits(
    const struct sql_deferred *d, uint32_t constraint, bool initially)
{
	if (!d)
		return false;
	for (uint32_t i = d->n_modes; i-- > 0;)
		if (!d->modes[i].constraint ||
		    d->modes[i].constraint == constraint)
			return d->modes[i].wait;
	return initially;
}

struct err *
sql_deferred_set(
    struct sql_deferred *d, struct arena *a, uint32_t constraint, bool wait)
{
	if (d->n_modes == SQL_DEFERRED_MODES_MAX)
		return ERR(a, ERRCODE_PROGRAM_LIMIT_EXCEEDED,
		    "too many SET CONSTRAINTS in one transaction");
	d->modes = arena_more(
	    d->arena, d->modes, d->n_modes, &d->cap_modes, sizeof *d->modes);
	d->modes[d->n_modes++] = (struct mode){constraint, wait, d->log.len};
	return NULL;
}

/* ---- savepoints ---- */

uint64_t
sql_deferred_mark(const struct sql_deferred *d)
{
	return d ? (uint64_t)d->n_modes << 32 | d->log.len : 0;
}

void
sql_deferred_cut(struct sql_deferred *d, uint64_t mark)
{
	if (!d || mark == sql_deferred_mark(d))
		return;
	ASSERT(mark >> 32 <= d->n_modes && (uint32_t)mark <= d->log.len);
	d->n_modes = (uint32_t)(mark >> 32);
	d->log.len = (uint32_t)mark;
	if (mark)
		return;
	arena_reset(d->arena);
	*d = (struct sql_deferred){.arena = d->arena};
	buf_init(&d->log, d->arena);
}

/* ---- reading ---- */

void
sql_deferred_read(struct sql_deferred_reader *r, struct arena *a,
    const struct sql_deferred *d)
{
	*r = (struct sql_deferred_reader){.queue = d, .done = map_new(a)};
	for (uint32_t i = d->n_modes; i-- > 0;) {
		struct mode *m = &d->modes[i];

		if (m->wait || map_get(r->done, MAP_KEY(&m->constraint)))
			continue;
		if (!m->constraint) {
			r->at = m->at;
			return;
		}
		map_put(r->done, MAP_KEY(&m->constraint), m);
	}
}

bool
sql_deferred_next(struct sql_deferred_reader *r, struct sql_deferred_check *c)
{
	const struct buf *log = &r->queue->log;

	while (r->at < log->len) {
		size_t start = r->at;
		struct cur in = {log->p + start, log->len - start, false};
		const struct mode *done;

		c->kind = (enum sql_check_kind)cur_u8(&in);
		c->constraint = cur_le32(&in);
		c->table = cur_le32(&in);
		c->key = cur_lenstr(&in);
		ASSERT(cur_ok(&in));
		r->at = log->len - in.left;
		done = map_get(r->done, MAP_KEY(&c->constraint));
		if (!done || start >= done->at)
			return true;
	}
	return false;
}

bool
sql_deferred_pending(struct arena *a, const struct sql_deferred *d,
    uint32_t table, struct sql_deferred_check *first)
{
	struct sql_deferred_reader r;

	if (!d)
		return false;
	sql_deferred_read(&r, a, d);
	while (sql_deferred_next(&r, first))
		if (first->table == table)
			return true;
	return false;
}
