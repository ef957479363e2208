/* Catalog objects: the first byte is the kind. What is accepted must encode to
 * the same bytes, and go into a snapshot. */
#include "cluster/event_log.h"
#include "cluster/pending.h"
#include "cluster/stored_task.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
into_snapshot(const struct cl_object *o)
{
	const struct cl_object *v[] = {o};
	struct cl_catalog *none = cl_catalog_new();
	struct cl_catalog *c = cl_catalog_apply(none, 1, v, 1);
	uint32_t parent;
	struct str name;

	ASSERT(cl_find(c, o->kind, o->id));
	if (cl_object_name(o, &parent, &name))
		ASSERT(cl_find_name(c, o->kind, parent, name));
	cl_catalog_unref(c);
	cl_catalog_unref(none);
}

/* The record of a transaction, beside a table that it may hold. */
static void
into_view(struct arena *a, const struct cl_object *o)
{
	static const struct cl_column column = {.id = 1, .type = 23};
	static const uint32_t key = 1;
	const struct cl_object table = {.kind = CL_TABLE,
	    .id = 7,
	    .u.table = {.n_columns = 1,
		.columns = &column,
		.n_pkey = 1,
		.pkey = &key,
		.next_column = 2}};
	const struct cl_object *v[] = {&table, o};
	struct cl_catalog *none, *c;
	struct cl_pending record;
	struct cl_hold hold;

	if (o->kind == CL_TASK)
		(void)cl_stored_task_read(o, &(struct cl_stored_task){0});
	if (o->kind == CL_PENDING)
		(void)cl_pending_read(o, &record);
	if (o->kind != CL_HOLD || !cl_hold_read(a, o, &hold))
		return;
	none = cl_catalog_new();
	c = cl_catalog_apply(none, 1, v, 2);
	cl_catalog_unref(cl_pending_view(c, 0));
	cl_catalog_unref(cl_pending_view(c, hold.txn));
	cl_catalog_unref(c);
	cl_catalog_unref(none);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct cl_object o = {.version = 1};
	struct str bytes = size ? str_of(data + 1, size - 1) : STR_NONE;
	struct cl_logged_event event;
	cl_stamp written;
	struct buf b;

	if (size && !cl_object_decode(a, data[0], 7, bytes, &o)) {
		buf_init(&b, a);
		cl_object_encode(&b, &o);
		ASSERT(str_eq(buf_view(&b), bytes));
		into_snapshot(&o);
		into_view(a, &o);
	}
	(void)cl_event_row_read(bytes, &event, &written);
	for (struct cur list = cur_of(bytes); cl_event_read(&list, &event);) {
		buf_init(&b, a);
		cl_event_put(&b, &event);
	}
	if (size)
		(void)cl_object_row_read(a, str_of(data, size / 2),
		    str_of(data + size / 2, size - size / 2), &o);
	arena_free(a);
	return 0;
}
