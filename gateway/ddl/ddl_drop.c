/* What depends on things that are dropped: defaults that draw from a sequence,
 * and foreign keys that refer to a table or to a unique index. */
#include "gateway/ddl/ddl_int.h"

/* One drop: the sequences that go, and what hangs on them. */
struct going {
	struct gw_change *ch;
	const struct gw_drop *d;
	const struct cl_sequence **seqs;
	uint32_t n;
	struct buf lines; /* what depends on them, a line each */
	uint32_t n_lines;
};

static bool
among(const struct gw_drop *d, uint32_t id)
{
	for (uint32_t i = 0; i < d->n; i++)
		if (d->ids[i] == id)
			return true;
	return false;
}

static bool
table_goes(const struct gw_drop *d, const struct cl_table *t)
{
	return d->kind == CL_TABLE      ? among(d, t->id)
	       : d->kind == CL_SCHEMA   ? among(d, t->schema)
	       : d->kind == CL_DATABASE ? among(d, t->database)
					: false;
}

static bool
sequence_goes(struct going *g, const struct cl_sequence *q)
{
	const struct cl_object *schema;

	switch (g->d->kind) {
	case CL_SEQUENCE:
		return among(g->d, q->id);
	case CL_TABLE:
		return among(g->d, q->table);
	case CL_SCHEMA:
		return among(g->d, q->schema);
	case CL_DATABASE:
		schema = cl_find(g->ch->catalog, CL_SCHEMA, q->schema);
		return schema && among(g->d, schema->u.schema.database);
	default:
		return false;
	}
}

/* A column's identity is no sequence of its own. */
static struct err *
check_identity(struct going *g, const struct cl_sequence *q)
{
	const struct cl_table *t = cl_catalog_table(g->ch->catalog, q->table);
	const struct cl_column *c = t ? cl_table_column_id(t, q->column) : NULL;

	if (g->d->kind != CL_SEQUENCE || !q->identity || !c)
		return NULL;
	return err_hint(
	    ERR(g->ch->arena, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
		"cannot drop sequence %.*s because column %.*s of table %.*s "
		"requires it",
		STR_FMT(q->name), STR_FMT(c->name), STR_FMT(t->name)),
	    "You can drop column %.*s of table %.*s instead.", STR_FMT(c->name),
	    STR_FMT(t->name));
}

static struct err *
collect(struct going *g)
{
	const struct cl_object *o;
	uint32_t cap = 0;
	size_t at = 0;

	while (cl_each(g->ch->catalog, CL_SEQUENCE, &at))
		cap++;
	g->seqs = NEW_N(g->ch->own, const struct cl_sequence *, cap + 1);
	at = 0;
	while ((o = cl_each(g->ch->catalog, CL_SEQUENCE, &at))) {
		if (!sequence_goes(g, &o->u.sequence))
			continue;
		TRY(check_identity(g, &o->u.sequence));
		g->seqs[g->n++] = &o->u.sequence;
	}
	return NULL;
}

static const struct cl_sequence *
needed(const struct going *g, const struct cl_column *c)
{
	for (uint32_t i = 0; c->default_sql.len && i < g->n; i++)
		if (sql_default_needs(c->default_sql, g->seqs[i]->id))
			return g->seqs[i];
	return NULL;
}

static void
add_line(struct going *g, const struct cl_table *t, const struct cl_column *c,
    const struct cl_sequence *q)
{
	buf_str(&g->lines, g->n_lines++ ? STR("\n") : STR(""));
	buf_printf(&g->lines, "%sdefault value for column %.*s of table %.*s",
	    g->d->cascade ? "drop cascades to " : "", STR_FMT(c->name),
	    STR_FMT(t->name));
	if (!g->d->cascade)
		buf_printf(
		    &g->lines, " depends on sequence %.*s", STR_FMT(q->name));
}

/* Takes the defaults away that draw from what goes. */
static void
free_table(struct going *g, const struct cl_object *o)
{
	struct cl_object copy = *o;
	const struct cl_table *t = &o->u.table;
	struct cl_column *cols =
	    arena_dup(g->ch->own, t->columns, t->n_columns * sizeof *cols);
	bool changed = false;

	for (uint32_t i = 0; i < t->n_columns; i++) {
		const struct cl_sequence *q = needed(g, &cols[i]);

		if (!q)
			continue;
		add_line(g, t, &cols[i], q);
		cols[i].default_sql = STR_NONE;
		changed = true;
	}
	copy.u.table.columns = cols;
	if (changed)
		cl_ddl_replace(g->ch->ddl, &copy);
}

/* ---- foreign keys ---- */

/* What goes of that which the foreign key refers to. */
static bool
is_referred(const struct going *g, const struct cl_foreign *f,
    const struct cl_table *parent)
{
	return g->d->kind == CL_INDEX ? f->key && among(g->d, f->key)
				      : table_goes(g->d, parent);
}

static void
free_foreign(struct going *g, const struct cl_foreign *f)
{
	const struct cl_catalog *c = g->ch->catalog;
	const struct cl_table *t = cl_catalog_table(c, f->table);
	const struct cl_table *parent = cl_catalog_table(c, f->parent);
	const struct cl_index *key = cl_catalog_index(c, f->key);
	bool index = g->d->kind == CL_INDEX;

	if (!t || !parent)
		return;
	if (!table_goes(g->d, t)) {
		if (!is_referred(g, f, parent))
			return;
		buf_str(&g->lines, g->n_lines++ ? STR("\n") : STR(""));
		buf_printf(&g->lines, "%sconstraint %.*s on table %.*s",
		    g->d->cascade ? "drop cascades to " : "", STR_FMT(f->name),
		    STR_FMT(t->name));
		if (!g->d->cascade)
			buf_printf(&g->lines, " depends on %s %.*s",
			    index ? "index" : "table",
			    STR_FMT(index ? key->name : parent->name));
	}
	gw_foreign_drop(g->ch, f->id);
}

static const char *
kind_of(const struct gw_drop *d)
{
	return d->kind == CL_INDEX && d->constraints ? "constraint"
						     : cl_kind_name(d->kind);
}

static struct err *
in_use(struct going *g)
{
	const struct gw_drop *d = g->d;
	struct arena *a = g->ch->arena;
	struct err *e;

	if (d->n == 1)
		e = ERR(a, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
		    "cannot drop %s %.*s because other objects depend on it",
		    kind_of(d), STR_FMT(d->names[0]));
	else
		e = ERR(a, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
		    "cannot drop desired object(s) because other objects "
		    "depend on them");
	err_detail(e, "%s", buf_cstr(&g->lines));
	return err_hint(
	    e, "Use DROP ... CASCADE to drop the dependent objects too.");
}

static void
notice_cascade(struct going *g)
{
	struct err *e;

	if (!g->n_lines || !g->d->notice)
		return;
	if (g->n_lines == 1)
		e = ERR(g->ch->arena, ERRCODE_SUCCESSFUL_COMPLETION, "%s",
		    buf_cstr(&g->lines));
	else
		e = err_detail(
		    ERR(g->ch->arena, ERRCODE_SUCCESSFUL_COMPLETION,
			"drop cascades to %u other objects", g->n_lines),
		    "%s", buf_cstr(&g->lines));
	e->severity = ERR_NOTICE;
	*g->d->notice = e;
}

struct err *
gw_drop_dependents(struct gw_change *ch, const struct gw_drop *d)
{
	struct going g = {.ch = ch, .d = d};
	const struct cl_object *o;
	size_t at = 0;

	if (d->notice)
		*d->notice = NULL;
	TRY(collect(&g));
	buf_init(&g.lines, ch->own);
	while (g.n && (o = cl_each(ch->catalog, CL_TABLE, &at)))
		if (!table_goes(d, &o->u.table))
			free_table(&g, o);
	at = 0;
	while ((o = cl_each(ch->catalog, CL_FOREIGN, &at)))
		free_foreign(&g, &o->u.foreign);
	if (g.n_lines && !d->cascade)
		return in_use(&g);
	notice_cascade(&g);
	for (uint32_t i = 0; d->kind != CL_SEQUENCE && i < g.n; i++)
		cl_ddl_drop(ch->ddl, CL_SEQUENCE, g.seqs[i]->id);
	return NULL;
}
