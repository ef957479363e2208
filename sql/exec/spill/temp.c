#include "sql/exec/spill/temp.h"

#include <errno.h>

#include "base/metrics.h"
#include "base/spill.h"
#include "sql/access/usage.h"
#include "sql/exec/exec_int.h"

#define PAGE 4096u

struct sql_temp {
	struct arena *arena;
	const struct spill *spill;
	size_t work_mem;
	/* All users spill early once `work` holds more than `crowded`. */
	struct arena *work;
	size_t crowded;
	int fd;         /* -1: not open */
	int open_errno; /* of the failed attempt to create the file */
	uint64_t end;   /* offsets are not reused; holes free the space */
	uint64_t used;
	struct sql_usage *usage; /* may be NULL */
};

static void
close_file(void *arg)
{
	struct sql_temp *t = arg;

	metric_move(M_SPILLED, -(int64_t)t->used);
	t->used = 0;
	spill_close(t->fd);
	t->fd = -1;
}

struct sql_temp *
sql_temp_new(struct arena *a, const struct sql_env *env)
{
	struct sql_temp *t = NEW(a, struct sql_temp);

	t->arena = a;
	t->fd = -1;
	if (env->spill && env->spill->dir)
		t->spill = env->spill;
	t->crowded = sql_memory_limit(env) / 2;
	t->work_mem = sql_work_mem(env);
	return t;
}

struct sql_temp *
sql_temp_of(struct sql_exec *x)
{
	while (x->parent)
		x = x->parent;
	if (!x->temp) {
		x->temp = sql_temp_new(x->arena, x->env);
		x->temp->work = x->work;
		x->temp->usage = x->src ? x->src->usage : NULL;
	}
	return x->temp;
}

size_t
sql_temp_work_mem(const struct sql_temp *t)
{
	return t->work_mem;
}

static bool
open_file(struct sql_temp *t)
{
	if (t->fd >= 0)
		return true;
	if (!t->spill || t->open_errno)
		return false;
	t->fd = spill_open(t->spill->dir);
	if (t->fd < 0) {
		t->open_errno = errno;
		return false;
	}
	arena_cleanup(t->arena, close_file, t);
	return true;
}

bool
sql_temp_should_spill(struct sql_temp *t, size_t bytes)
{
	if (bytes <= t->work_mem &&
	    (bytes <= 4 * (size_t)SQL_WORK_MEM_MIN || !t->work ||
		arena_bytes(t->work) <= t->crowded))
		return false;
	return open_file(t);
}

struct err *
sql_temp_check(struct sql_temp *t, struct arena *a)
{
	struct err *e = arena_check(a);

	if (!e)
		return NULL;
	e = err_copy(t->arena, e);
	if (!t->spill)
		return err_hint(e, "The statement cannot spill to disk because "
				   "temp_directory is not set.");
	if (t->open_errno)
		return err_hint(e,
		    "The statement cannot spill to disk because no file could "
		    "be created in temp_directory \"%s\": %s.",
		    t->spill->dir, strerror(t->open_errno));
	return err_hint(e, "Single values, such as the result of string_agg "
			   "or array_agg, must fit in memory.");
}

uint64_t
sql_temp_extent(size_t n)
{
	return ((uint64_t)n + PAGE - 1) / PAGE * PAGE;
}

static struct err *
file_error(struct sql_temp *t, const char *action, int error)
{
	bool full = error == ENOSPC || error == EDQUOT;

	return ERR(t->arena, full ? ERRCODE_DISK_FULL : ERRCODE_IO_ERROR,
	    "could not %s temporary file in \"%s\": %s", action, t->spill->dir,
	    strerror(error));
}

struct err *
sql_temp_write(struct sql_temp *t, struct str bytes, uint64_t *at)
{
	uint64_t extent = sql_temp_extent(bytes.len);

	ASSERT(t->fd >= 0);
	if (t->used + extent > t->spill->disk)
		return ERR(t->arena, ERRCODE_CONFIGURATION_LIMIT_EXCEEDED,
		    "temporary file size exceeds temp_file_limit (%zukB)",
		    t->spill->disk / 1024);
	if (!spill_write(t->fd, t->end, bytes.p, bytes.len))
		return file_error(t, "write to", errno);
	if (t->usage) {
		t->usage->database.n[CL_N_TEMP_FILES] += !t->end;
		t->usage->database.n[CL_N_TEMP_BYTES] += bytes.len;
	}
	*at = t->end;
	t->end += extent;
	t->used += extent;
	metric_move(M_SPILLED, (int64_t)extent);
	return NULL;
}

struct err *
sql_temp_read(struct sql_temp *t, uint64_t at, void *p, size_t n)
{
	ASSERT(t->fd >= 0 && at + n <= t->end);
	if (!spill_read(t->fd, at, p, n))
		return file_error(t, "read from", errno);
	return NULL;
}

void
sql_temp_release(struct sql_temp *t, uint64_t at, uint64_t n)
{
	if (t->fd < 0 || !spill_punch(t->fd, at, n))
		return;
	ASSERT(n <= t->used);
	t->used -= n;
	metric_move(M_SPILLED, -(int64_t)n);
}

struct err *
sql_temp_corrupt(struct sql_temp *t)
{
	return ERR(t->arena, ERRCODE_DATA_CORRUPTED,
	    "temporary file contains invalid data");
}
