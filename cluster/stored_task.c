#include "cluster/stored_task.h"

#include "cluster/catalog_codec.h"

#define FORMAT 1u

struct cl_object
cl_stored_task_object(struct arena *a, const struct cl_stored_task *t)
{
	const uint32_t numbers[] = {t->kind, t->term, t->stalls, t->database,
	    t->role, t->relation, t->txn};
	struct buf b;

	buf_init(&b, a);
	buf_u8(&b, FORMAT);
	buf_put(&b, t->cluster, sizeof t->cluster);
	buf_le64(&b, t->id);
	buf_le64(&b, t->started);
	for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
		buf_varint(&b, numbers[i]);
	buf_lenstr(&b, t->detail);
	buf_lenstr(&b, t->sql);
	buf_lenstr(&b, t->state);
	return (struct cl_object){.kind = CL_TASK,
	    .id = t->number,
	    .u.record = {t->number, buf_view(&b)}};
}

bool
cl_stored_task_read(const struct cl_object *o, struct cl_stored_task *out)
{
	uint32_t *const numbers[] = {&out->kind, &out->term, &out->stalls,
	    &out->database, &out->role, &out->relation, &out->txn};
	struct reader r = {.c = cur_of(o ? o->u.record.body : STR_NONE)};
	struct str cluster;

	if (!o || cur_u8(&r.c) != FORMAT)
		return false;
	out->number = o->id;
	cluster = cur_bytes(&r.c, sizeof out->cluster);
	out->id = cur_le64(&r.c);
	out->started = cur_le64(&r.c);
	for (size_t i = 0; i < sizeof numbers / sizeof *numbers; i++)
		*numbers[i] = read_u32(&r);
	out->detail = cur_lenstr(&r.c);
	out->sql = cur_lenstr(&r.c);
	out->state = cur_lenstr(&r.c);
	if (!cur_done(&r.c) || !out->term || !o->id ||
	    o->id > CL_STORED_TASKS_MAX)
		return false;
	memcpy(out->cluster, cluster.p, sizeof out->cluster);
	return true;
}

bool
cl_stored_task_is_foreign(
    const struct cl_catalog *c, const struct cl_stored_task *t)
{
	return memcmp(t->cluster, cl_catalog_cluster(c)->id,
		   sizeof t->cluster) != 0;
}

bool
cl_stored_task_protects(const struct cl_catalog *c, uint32_t txn)
{
	const struct cl_object *o;
	struct cl_stored_task t;

	for (size_t at = 0; (o = cl_each(c, CL_TASK, &at));)
		if (cl_stored_task_read(o, &t) && t.txn == txn &&
		    !cl_stored_task_is_foreign(c, &t))
			return true;
	return false;
}
