#include "storage/tasks.h"

#include "storage/index/fill.h"
#include "storage/index/folding.h"
#include "storage/index/unique.h"
#include "storage/repair/pages.h"
#include "storage/repair/recount.h"
#include "storage/runtime/yield.h"
#include "storage/task/backup.h"
#include "storage/task/resident.h"
#include "storage/task/restore.h"
#include "storage/task/rewrite.h"

/* A batch ends with the page that exceeds one of these. */
#define BATCH_BYTES (256u << 10)
#define BATCH_US    10000u

static st_page_fn batch_page;

static struct err *
listen_page(struct st_task_page *p)
{
	p->out.rows = st_yield_listen(p->node, CL_LISTEN_US);
	p->out.done = true;
	return NULL;
}

static struct err *
cache_page(struct st_task_page *p)
{
	p->out.rows = p->node->conf.cache_bytes;
	p->out.done = true;
	return NULL;
}

static const struct st_page_kind kinds[] = {
    {CL_PAGE_RECOUNT, st_recount_page, NULL},
    {CL_PAGE_BACKUP, st_backup_page, NULL},
    {CL_PAGE_RESTORE, st_restore_page, NULL},
    {CL_PAGE_LIMITS, st_limits_page, NULL},
    {CL_PAGE_REWRITE, st_rewrite_page, NULL},
    {CL_PAGE_LISTEN, listen_page, NULL},
    {CL_PAGE_CACHE, cache_page, NULL},
    {CL_PAGE_BATCH, batch_page, NULL},
    {ST_LOCAL_BACKFILL, st_fill_page, &st_fill_units},
    {ST_ENTRY_BACKFILL, st_unique_page, &st_unique_units},
    {ST_FILE_CHECK, st_pages_page, &st_pages_units},
    {ST_ROW_CHECK, st_recount_scrub_page, &st_recount_units},
    {ST_INDEX_FOLDING, st_folding_page, &st_folding_units},
};
#define KINDS_END (kinds + sizeof kinds / sizeof *kinds)

void
st_tasks_init(struct st_node *n)
{
	for (const struct st_page_kind *k = kinds; k < KINDS_END; k++)
		if (k->resident)
			st_residents_init(n, k);
}

void
st_tasks_start(struct st_node *n)
{
	for (unsigned k = ST_RESIDENT_FIRST; k < ST_RESIDENT_END; k++)
		st_residents_start(n, k);
}

void
st_tasks_wake(struct st_node *n)
{
	for (unsigned k = ST_RESIDENT_FIRST; k < ST_RESIDENT_END; k++)
		st_residents_wake(n, k);
}

static struct err *
find_function(struct arena *a, const struct cl_task_page *m, st_page_fn **fn)
{
	const struct st_page_kind *k = kinds;

	while (k < KINDS_END && k->number != m->kind)
		k++;
	*fn = k < KINDS_END ? k->page : NULL;
	return *fn ? NULL
		   : ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
			 "this node does not know pages of kind %u", m->kind);
}

static struct st_task_page
page_of(struct st_request *r, struct arena *a, const struct cl_task_page *m)
{
	return (struct st_task_page){.node = r->node,
	    .arena = a,
	    .m = m,
	    .catalog = r->frame.catalog,
	    .out.position = m->position,
	    .urgent = m->flags & CL_PAGE_URGENT,
	    .request = r};
}

/* Returns the encoded reply to one page of a batch, or an empty string. The
 * gateway sends a page without a reply again by itself, and learns why then. */
static struct str
run_batched(struct st_task_page *batch, struct arena *a, struct str request)
{
	struct st_task_page p;
	struct buf reply;
	st_page_fn *fn;
	void *m;

	if (cl_msg_decode(a, CL_MSG_TASK_PAGE, request, &m) ||
	    find_function(a, m, &fn) || fn == batch_page)
		return STR_NONE;
	p = page_of(batch->request, a, m);
	p.urgent = true; /* the batch yields for all its pages */
	if (fn(&p) || p.out.reason)
		return STR_NONE;
	buf_init(&reply, a);
	cl_msg_encode(&reply, CL_MSG_TASK_PAGED, &p.out);
	return buf_view(&reply);
}

static struct err *
batch_page(struct st_task_page *p)
{
	uint64_t until_us = world_mono_us(p->node->world) + BATCH_US;
	struct arena *a = arena_new(p->arena, "batched page");
	struct cur in = cur_of(p->m->input);
	struct buf out;

	buf_init(&out, p->arena);
	do {
		struct str reply = run_batched(p, a, cur_lenstr(&in));

		if (!reply.len || out.len + reply.len > CL_VALUE_MAX / 2)
			break;
		buf_lenstr(&out, reply);
		arena_reset(a);
	} while (in.left && out.len < BATCH_BYTES &&
		 p->node->state == ST_NODE_SERVING &&
		 world_mono_us(p->node->world) < until_us);
	p->out.output = buf_view(&out);
	p->out.done = true;
	return NULL;
}

struct err *
st_task_serve(struct st_request *r, void *msg)
{
	struct st_task_page p = page_of(r, r->arena, msg);
	st_page_fn *fn;

	TRY(find_function(r->arena, msg, &fn));
	TRY(st_page_run(&p, fn));
	st_reply(r, CL_MSG_TASK_PAGED, &p.out);
	return NULL;
}
