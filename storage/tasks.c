#include "storage/tasks.h"

#include "storage/raft/catalog.h"
#include "storage/repair/recount.h"
#include "storage/runtime/yield.h"
#include "storage/task/backup.h"
#include "storage/task/restore.h"
#include "storage/task/rewrite.h"

static struct err *
listen_page(struct st_task_page *p)
{
	p->out.rows = st_yield_listen(p->node, CL_LISTEN_US);
	p->out.done = true;
	return NULL;
}

static st_page_fn *const functions[] = {
    [CL_PAGE_RECOUNT] = st_recount_page,
    [CL_PAGE_BACKUP] = st_backup_page,
    [CL_PAGE_RESTORE] = st_restore_page,
    [CL_PAGE_LIMITS] = st_limits_page,
    [CL_PAGE_REWRITE] = st_rewrite_page,
    [CL_PAGE_LISTEN] = listen_page,
};

struct err *
st_task_serve(struct st_request *r, void *msg)
{
	const struct cl_task_page *m = msg;
	struct st_node *n = r->node;
	struct st_task_page p = {.node = n,
	    .arena = r->arena,
	    .m = m,
	    .catalog = r->frame.catalog,
	    .out.position = m->position};
	bool yields = !(m->flags & CL_PAGE_URGENT);
	struct err *e;

	if (m->kind >= sizeof functions / sizeof *functions ||
	    !functions[m->kind])
		return ERR(r->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "this node does not know pages of kind %u", m->kind);
	p.begun_us = yields ? st_yield_begin(n) : 0;
	if (n->state != ST_NODE_SERVING || st_request_abandoned(r) ||
	    !st_catalog_wait(n, p.catalog, r->deadline_us))
		e = ERR(r->arena, ERRCODE_CANNOT_CONNECT_NOW,
		    "the node is starting, stopping or behind");
	else
		e = functions[m->kind](&p);
	if (yields)
		st_yield_end(n, p.begun_us);
	TRY(e);
	st_reply(r, CL_MSG_TASK_PAGED, &p.out);
	return NULL;
}
