/* What another gateway needs to continue a RESTORE. The plan is not stored: a
 * successor derives it again, and compares a digest. */
#include <xxhash.h>

#include "cluster/pending.h"
#include "expr/func.h"
#include "gateway/commands/restore/plan.h"
#include "gateway/worker/view.h"
#include "sql/print/print.h"

#define STATE_FORMAT 1u
/* A successor loads any further pieces again. */
#define LOADED_BYTES_MAX (512u << 10)

/* ---- the record ---- */

static void
encode(struct gw_restore *r)
{
	struct gw_restore_saved *s = &r->saved;
	struct buf *b = &s->encoded;

	b->len = 0;
	buf_u8(b, STATE_FORMAT);
	buf_lenstr(b, s->cluster);
	buf_le64(b, s->stamp);
	buf_le32(b, s->root);
	buf_le32(b, r->schema);
	buf_le32(b, s->first_id);
	buf_le32(b, s->root_copy);
	buf_le64(b, s->digest);
	buf_lenstr(b, buf_view(&s->loaded));
	r->stored->record.state = buf_view(b);
}

static bool
decode(struct str state, struct gw_restore_saved *s, uint32_t *schema)
{
	struct cur c = cur_of(state);

	c.bad |= cur_u8(&c) != STATE_FORMAT;
	s->cluster = cur_lenstr(&c);
	s->stamp = cur_le64(&c);
	s->root = cur_le32(&c);
	*schema = cur_le32(&c);
	s->first_id = cur_le32(&c);
	s->root_copy = cur_le32(&c);
	s->digest = cur_le64(&c);
	buf_str(&s->loaded, cur_lenstr(&c));
	return cur_done(&c);
}

struct err *
gw_restore_read_task(struct gw_restore *r)
{
	return decode(r->stored->record.state, &r->saved, &r->schema)
		   ? NULL
		   : gw_stored_malformed(r->portal->arena);
}

static struct str
statement_for(const struct gw_restore *r)
{
	struct buf b;

	buf_init(&b, r->portal->arena);
	buf_printf(&b, "RESTORE %s ",
	    r->root->kind == CL_TABLE ? "TABLE" : "DATABASE");
	ex_quote_ident(&b, cl_object_label(r->root), true);
	buf_str(&b, STR(" FROM "));
	buf_str(&b, str_c(sql_print_literal(
			b.arena, str_c(gw_input_address(r->input)))));
	buf_str(&b, STR(" AS "));
	ex_quote_ident(&b, r->name, true);
	return buf_view(&b);
}

/* An archive may have another base for the same time by now. With another
 * translation, a row or an index entry would be written under a second key. */
static struct err *
digest_of(struct gw_restore *r, uint64_t *out)
{
	const struct cl_piece *p;
	struct buf b;

	buf_init(&b, r->arena);
	for (uint32_t i = 0; i < r->n_work; i++) {
		const struct gw_restore_item *item = r->work[i];

		buf_le32(&b, item->def.id);
		buf_le32(&b, item->copied ? item->id : 0);
		buf_le32(&b, item->existing ? item->existing->id : 0);
	}
	for (uint32_t i = 0; (p = cl_cut_piece(gw_input_cut(r->input), i)); i++)
		buf_le64(&b, p->checksum);
	TRY(gw_restore_list_translations(r, &b));
	*out = XXH3_64bits(b.p, b.len);
	return NULL;
}

static uint32_t
first_id(const struct gw_restore *r)
{
	const struct gw_restore_item *item = gw_restore_next(r, &(uint32_t){0});

	ASSERT(item);
	return item->id;
}

struct err *
gw_restore_store(struct gw_restore *r)
{
	const struct cl_backup_source *source = gw_input_source(r->input);
	struct cl_stored_task *t = &r->stored->record;
	struct gw_restore_saved *s = &r->saved;
	struct gw_portal *p = r->portal;

	s->cluster = str_of(source->cluster, sizeof source->cluster);
	s->stamp = source->stamp;
	s->root = r->root->id;
	s->first_id = first_id(r);
	s->root_copy = gw_restore_item(r, r->root)->id;
	TRY(digest_of(r, &s->digest));
	s->loaded.len = 0;
	t->database = p->env.database;
	t->txn = p->stmt.view->txn;
	t->sql = statement_for(r);
	encode(r);
	/* A record without this transaction would cause a second copy. */
	return (r->stored->resumed ? gw_stored_save : gw_stored_checkpoint)(
	    r->stored, p->arena);
}

/* ---- progress ---- */

bool
gw_restore_is_loaded(const struct gw_restore *r, uint32_t piece)
{
	const struct buf *b = &r->saved.loaded;

	return piece / 8 < b->len && b->p[piece / 8] >> piece % 8 & 1;
}

void
gw_restore_set_loaded(struct gw_restore *r, uint32_t piece)
{
	struct buf *b = &r->saved.loaded;

	if (piece / 8 >= LOADED_BYTES_MAX)
		return;
	while (b->len <= piece / 8)
		buf_u8(b, 0);
	b->p[piece / 8] |= (uint8_t)(1u << piece % 8);
}

struct err *
gw_restore_checkpoint(struct gw_restore *r, struct arena *a)
{
	encode(r);
	return gw_stored_checkpoint(r->stored, a);
}

/* ---- a successor ---- */

struct err *
gw_restore_start_over(struct gw_restore *r)
{
	ASSERT(r->adopted);
	r->stored->record.txn = 0;
	TRY(gw_stored_save(r->stored, r->portal->arena));
	return ERR(r->portal->arena, ERRCODE_SERIALIZATION_FAILURE,
	    "the restore must start again");
}

static void
find_created_roles(struct gw_restore *r)
{
	const struct gw_stmt *s = &r->portal->stmt;
	struct cl_catalog *own =
	    gw_catalog_retain(gw_view_now(s->view, s->worker), r->arena);
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(r->source, CL_ROLE, &at));) {
		struct gw_restore_item *item = gw_restore_item(r, o);

		if (!item->existing)
			item->existing =
			    cl_find_name(own, CL_ROLE, 0, o->u.role.name);
	}
}

struct err *
gw_restore_replan(struct gw_restore *r)
{
	struct gw_portal *p = r->portal;
	struct gw_change trial = {.stmt = &p->stmt,
	    .arena = p->arena,
	    .catalog =
		cl_pending_view(gw_catalog_now(p->stmt.worker->catalog), 0)};
	struct gw_restore_item *item;
	uint64_t digest;
	uint32_t shift;

	cl_catalog_keep(trial.catalog, p->arena);
	trial.ddl = cl_ddl_new(p->arena, trial.catalog);
	TRY(gw_restore_plan(&trial, r));
	shift = first_id(r) - r->saved.first_id;
	for (uint32_t at = 0; (item = gw_restore_next(r, &at));)
		item->id -= shift;
	find_created_roles(r);
	TRY(digest_of(r, &digest));
	return digest == r->saved.digest ? NULL : gw_restore_start_over(r);
}

/* ---- a repeated statement ---- */

static bool
has_client(const struct cl_tasks *all, uint64_t id)
{
	for (uint32_t i = 0; i < all->n_items; i++)
		if (all->items[i].id == id && all->items[i].pid)
			return true;
	return false;
}

struct err *
gw_restore_join_earlier(struct gw_restore *r)
{
	struct gw_portal *p = r->portal;
	struct cl_catalog *c =
	    gw_catalog_retain_now(p->stmt.worker->catalog, r->arena);
	const struct cl_object *o;

	for (size_t at = 0; (o = cl_each(c, CL_TASK, &at));) {
		struct gw_restore_saved saved;
		struct cl_stored_task t;
		struct cl_tasks all;
		uint32_t schema;

		buf_init(&saved.loaded, r->arena);
		if (!cl_stored_task_read(o, &t) ||
		    cl_stored_task_is_foreign(c, &t) ||
		    t.database != p->env.database ||
		    !str_eq(t.sql, statement_for(r)) ||
		    (t.txn && !cl_pending_is_open(c, t.txn)) ||
		    !decode(t.state, &saved, &schema) || schema != r->schema ||
		    saved.root != r->root->id)
			continue;
		TRY(gw_tasks_ask(&p->stmt, r->arena, 0, &all));
		if (has_client(&all, t.id))
			continue;
		if (saved.stamp != gw_input_source(r->input)->stamp) {
			TRY(gw_stored_drop(
			    p->stmt.worker, r->arena, &t, "replaced"));
			return gw_tasks_ask(&p->stmt, r->arena, t.id, &all);
		}
		gw_stored_join(r->stored, p->arena, &t);
		break;
	}
	return NULL;
}
