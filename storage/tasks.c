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

struct err *
st_task_serve(struct st_request *r, void *msg)
{
	const struct cl_task_page *m = msg;
	const struct st_page_kind *k = kinds;
	struct st_task_page p = {.node = r->node,
	    .arena = r->arena,
	    .m = m,
	    .catalog = r->frame.catalog,
	    .out.position = m->position,
	    .urgent = m->flags & CL_PAGE_URGENT,
	    .request = r};

	while (k < KINDS_END && k->number != m->kind)
		k++;
	if (k == KINDS_END)
		return ERR(r->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "this node does not know pages of kind %u", m->kind);
	TRY(st_page_run(&p, k->page));
	st_reply(r, CL_MSG_TASK_PAGED, &p.out);
	return NULL;
}
