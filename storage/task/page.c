#include "storage/task/page.h"

#include "cluster/loss.h"
#include "storage/read/read.h"
#include "storage/runtime/catalog.h"
#include "storage/runtime/yield.h"

static bool
may_run(const struct st_task_page *p)
{
	const struct st_request *r = p->request;

	return p->node->state == ST_NODE_SERVING &&
	       (!r ||
		   (!st_request_abandoned(r) &&
		       st_catalog_wait(p->node, p->catalog, r->deadline_us)));
}

struct err *
st_page_run(struct st_task_page *p, st_page_fn *fn)
{
	struct err *e;

	p->begun_us =
	    p->urgent ? world_mono_us(p->node->world) : st_yield_begin(p->node);
	e = may_run(p) ? fn(p)
		       : ERR(p->arena, ERRCODE_CANNOT_CONNECT_NOW,
			     "the node is starting, stopping or behind");
	if (!p->urgent)
		st_yield_end(p->node, p->begun_us);
	return e;
}

struct err *
st_page_serve(struct st_request *r, void *msg, st_page_fn *fn)
{
	struct st_task_page p = {r->node, r->arena, .arg = msg, .request = r};

	return st_page_run(&p, fn);
}

void
st_task_pause(struct st_task_page *p)
{
	if (p->urgent)
		return;
	st_yield_end(p->node, p->begun_us);
	p->begun_us = st_yield_begin(p->node);
}

static void
stop(struct st_task_page *p, const struct cl_page *refusal)
{
	p->stopped = true;
	if (p->reads)
		return;
	p->out.reason = refusal->reason;
	p->out.exact_from = refusal->exact_from;
	p->out.n_elsewhere = refusal->n_elsewhere;
	if (refusal->n_elsewhere)
		p->out.elsewhere = arena_dup(p->arena, refusal->elsewhere,
		    refusal->n_elsewhere * sizeof *refusal->elsewhere);
}

struct err *
st_task_read(struct st_task_page *p, struct arena *a,
    const struct cl_row **rows, uint32_t *n)
{
	struct st_node *node = p->node;
	struct st_scan_ask ask = {.node = node,
	    .arena = a,
	    .resume = p->out.position,
	    .catalog = p->catalog,
	    .deadline_us =
		world_mono_us(node->world) + node->conf.statement_timeout_us};
	struct cl_page page;
	void *scan;

	*rows = NULL;
	*n = 0;
	TRY(cl_msg_decode(a, CL_MSG_SCAN, p->m->scan, &scan));
	ask.m = scan;
	if (ask.m->flags != CL_SCAN_VERSIONS)
		return ERR(a, ERRCODE_PROTOCOL_VIOLATION,
		    "malformed page of a task: its scan is not raw");
	TRY(st_scan(&ask, &page));
	/* Raw scans pass the marks of a loss, which only a backup stores. */
	if (p->m->kind != CL_PAGE_BACKUP &&
	    cl_rows_are_lost(node->catalog.snap, ask.m->table))
		return cl_loss_error(a, node->catalog.snap, ask.m->table);
	/* The gateway then asks for each group, whose followers may have more.
	 */
	if (!page.reason && page.exact_from && ask.m->n_slots > 1)
		page = (struct cl_page){.reason = CL_REFUSE_TOO_OLD};
	if (page.reason) {
		stop(p, &page);
		return NULL;
	}
	p->reads++;
	p->out.done = page.done;
	p->out.position = arena_str(p->arena, page.resume);
	p->out.rows += page.n_rows;
	for (uint32_t i = 0; i < page.n_rows; i++)
		p->out.bytes += page.rows[i].key.len + page.rows[i].value.len;
	if (page.exact_from > p->out.exact_from)
		p->out.exact_from = page.exact_from;
	*rows = page.rows;
	*n = page.n_rows;
	return NULL;
}
