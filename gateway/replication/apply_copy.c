/* The initial copy. The tables that wait for it are read from one snapshot of
 * the publisher, and unless they are large, they appear in one commit. */
#include "cluster/hierarchy.h"
#include "gateway/replication/apply_int.h"
#include "sql/bind/system.h"

#define PUSH_BYTES 65536u
/* The block commits after the table that takes it beyond this. */
#define COMMIT_BYTES (UINT64_C(1) << 30)

struct copy {
	struct gw_apply *apply;
	struct arena *arena; /* of one table */
	uint64_t lsn;        /* of the snapshot; 0 before it is taken */
	uint64_t bytes;      /* in the block */
};

/* A failed COPY still takes its data, so its error is looked for on the way. */
static struct err *
push_rows(struct copy *c)
{
	struct gw_client *local = c->apply->local;

	TRY(gw_client_push(local, c->arena));
	return gw_client_has_input(local)
		   ? gw_client_await(local, c->arena, 'C')
		   : NULL;
}

static struct err *
pass_rows(struct copy *c)
{
	struct gw_apply *x = c->apply;
	struct str body;
	uint8_t type;

	for (;;) {
		TRY(gw_client_read(x->remote, c->arena, &type, &body));
		if (type == WIRE_COPY_DONE)
			break;
		if (type != WIRE_COPY_DATA)
			return ERR(c->arena, ERRCODE_PROTOCOL_VIOLATION,
			    "the publisher sent an unexpected message during "
			    "COPY");
		wire_message_put(&x->local->out, WIRE_COPY_DATA, body);
		c->bytes += body.len;
		x->status->rows++;
		x->status->bytes += body.len;
		if (x->local->out.len >= PUSH_BYTES)
			TRY(push_rows(c));
	}
	TRY(gw_client_await(x->remote, c->arena, 'Z'));
	wire_message_put(&x->local->out, WIRE_COPY_DONE, STR(""));
	return gw_client_await(x->local, c->arena, 'Z');
}

static struct err *
copy_table(struct copy *c, const struct cl_table *t)
{
	struct gw_apply *x = c->apply;
	struct str schema = sql_schema_name(x->catalog, t->schema);
	struct arena *a = c->arena;
	const char *columns;

	TRY(gw_publisher_copy(
	    x->remote, a, x->subscription, schema, t->name, &columns));
	TRY(gw_apply_begin(x, a));
	wire_text_message_put(&x->local->out, WIRE_QUERY,
	    str_c(arena_printf(a, "COPY %s %s FROM STDIN",
		gw_quoted_name(a, schema, t->name), columns)));
	TRY(gw_client_await(x->local, a, 'G'));
	return pass_rows(c);
}

static struct err *
commit_up_to(struct copy *c, uint32_t serial)
{
	struct gw_apply *x = c->apply;

	gw_progress_add_copied(
	    x->arena, &x->progress, (struct gw_copied){serial, c->lsn});
	c->bytes = 0;
	TRY(gw_apply_commit(x, c->arena));
	gw_apply_recovered(x);
	gw_apply_show(x, GW_STREAM_COPYING);
	return NULL;
}

struct err *
gw_apply_copy(struct gw_apply *x)
{
	const struct cl_subscription *s = x->subscription;
	struct copy c = {.apply = x, .arena = arena_new(x->arena, "copy")};
	struct str slot = str_c(arena_printf(x->arena, "skaidb_%u_copy_%llx",
	    x->id, (unsigned long long)world_random_u64(x->worker->world)));

	for (uint32_t i = 0; i < s->n_tables; i++, arena_reset(c.arena)) {
		const struct cl_table *t =
		    cl_table_by_oid(x->catalog, s->tables[i].table);
		uint64_t unused;
		struct err *e;

		if (!t ||
		    gw_progress_table(&x->progress, &s->tables[i], &unused))
			continue;
		gw_apply_show(x, GW_STREAM_COPYING);
		if (!c.lsn)
			TRY(gw_publisher_begin_snapshot(
			    x->remote, c.arena, slot, &c.lsn));
		if ((e = copy_table(&c, t)) != NULL)
			return err_context(e, "copying table \"%.*s.%.*s\"",
			    STR_FMT(sql_schema_name(x->catalog, t->schema)),
			    STR_FMT(t->name));
		if (c.bytes >= COMMIT_BYTES)
			TRY(commit_up_to(&c, s->tables[i].serial));
	}
	if (!c.lsn)
		return NULL;
	TRY(commit_up_to(&c, s->last_serial));
	TRY(gw_client_query(x->remote, c.arena, "COMMIT", NULL));
	return gw_publisher_drop_slot(x->remote, c.arena, slot);
}
