/* Rows of virtual tables. */
#include "expr/routines.h"
#include "sql/exec/nested.h"
#include "sql/exec/virtual_rows.h"
#include "sql/plan/virtual_key.h"
#include "sql/routine/trigger_bind.h"
#include "sql/trigger/fire.h"

struct sql_virtual_rows {
	struct arena *arena;
	const struct sql_rel *rel;
	struct sql_virtual_lookup by;
	struct val **rows;
	uint32_t n, cap;
	bool packed; /* rows hold only the columns of rel->used */
};

static struct val *
append(struct sql_virtual_rows *r, uint32_t width)
{
	r->rows = arena_more(r->arena, r->rows, r->n, &r->cap, sizeof *r->rows);
	return r->rows[r->n++] = NEW_N(r->arena, struct val, width ? width : 1);
}

struct val *
sql_virtual_add(struct sql_virtual_rows *r)
{
	const struct sql_virtual *t = r->rel->virtual;
	struct val *row = append(r, t->n_columns);

	ASSERT(!r->packed);
	for (uint32_t i = 0; i < t->n_columns; i++)
		row[i] = val_null(t->columns[i].type);
	return row;
}

void
sql_virtual_put(struct sql_virtual_rows *r, const struct val *vals)
{
	struct val *row;

	ASSERT(r->packed || !r->n);
	r->packed = true;
	row = append(r, r->rel->n_used);
	for (uint32_t i = 0; i < r->rel->n_used; i++)
		row[i] = val_copy(r->arena, vals[r->rel->used[i]]);
}

bool
sql_virtual_wants(const struct sql_virtual_rows *r, uint32_t column)
{
	return r->rel->cols[column].pos != 0;
}

uint32_t
sql_virtual_keys(
    const struct sql_virtual_rows *r, const struct sql_virtual_key **keys)
{
	*keys = r->by.keys.items;
	return r->by.keys.unknown ? 0 : r->by.keys.n;
}

uint32_t
sql_virtual_schemas(
    const struct sql_virtual_rows *r, const struct sql_virtual_key **keys)
{
	*keys = r->by.schemas.items;
	return r->by.schemas.unknown ? 0 : r->by.schemas.n;
}

struct err *
sql_virtual_read(struct arena *a, const struct sql_env *env,
    struct sql_source *source, const struct sql_virtual *t, struct val ***rows,
    uint32_t *n)
{
	struct sql_rel rel = {.virtual = t,
	    .cols = NEW_N(a, struct sql_rel_col, t->n_columns),
	    .n_used = t->n_columns,
	    .used = NEW_N(a, uint32_t, t->n_columns)};
	struct sql_virtual_rows all = {.arena = a, .rel = &rel};

	for (uint32_t i = 0; i < t->n_columns; i++) {
		rel.used[i] = i;
		rel.cols[i].pos = i + 1;
	}
	TRY(t->fill(t, env, source, a, &all));
	*rows = all.rows;
	*n = all.n;
	return NULL;
}

struct virtual_scan {
	struct sql_node node;
	struct val *flat;
	struct sql_virtual_rows rows;
	size_t at;
	bool filled;
};

static struct err *
virtual_next(struct sql_node *n, struct val **row)
{
	struct virtual_scan *s = (struct virtual_scan *)(void *)n;
	const struct sql_rel *r = s->rows.rel;
	const struct sql_virtual *t = r->virtual;
	const struct val *vals;

	*row = NULL;
	TRY(sql_tick(n->x));
	if (!s->filled) {
		TRY(ex_admit(n->x->env->ex, n->x->work, 0));
		TRY(t->fill(t, n->x->env, n->x->src, n->x->work, &s->rows));
		TRY(sql_work_check(n->x));
		s->filled = true;
	}
	if (s->at == s->rows.n)
		return NULL;
	vals = s->rows.rows[s->at++];
	for (uint32_t i = 0; i < r->n_used; i++)
		s->flat[r->cols[r->used[i]].pos - 1] =
		    vals[s->rows.packed ? i : r->used[i]];
	*row = s->flat;
	return NULL;
}

static const char *
key_columns(struct arena *a, const struct sql_virtual *t,
    const struct sql_virtual_keys *by)
{
	const char *names = NULL;
	uint64_t listed = 0;

	for (uint32_t i = 0; i < by->n; i++) {
		uint32_t column = by->items[i].column;
		const char *name = column == SQL_VIRTUAL_PATH
				       ? "search_path"
				       : t->columns[column].name;

		column %= 64;
		if (!(listed >> column & 1))
			names = names ? arena_printf(a, "%s, %s", names, name)
				      : name;
		listed |= (uint64_t)1 << column;
	}
	return names;
}

struct err *
sql_virtual_node(struct sql_exec *x, const struct sql_rel *r,
    const struct sql_conjs *conjs, struct val *flat, struct sql_node **out)
{
	const struct sql_virtual *t = r->virtual;
	const char *title =
	    arena_printf(x->arena, "Virtual Scan on %s", t->name);
	struct virtual_scan *s;

	if (sql_is_transition_table(t))
		return sql_transition_node(x, r, flat, out);
	if (strcmp(r->name, t->name) != 0)
		title = arena_printf(x->arena, "%s %s", title, r->name);
	s = sql_node_new(x, sizeof *s, title, virtual_next);
	s->flat = flat;
	s->rows.arena = x->work;
	s->rows.rel = r;
	s->rows.by = sql_virtual_lookup(x, r, conjs);
	if (s->rows.by.keys.n)
		sql_node_prop(&s->node, "Lookup",
		    key_columns(x->arena, t, &s->rows.by.keys));
	else
		s->rows.by.keys = sql_virtual_coarse_lookup(x, r, conjs);
	if (s->rows.by.schemas.n && sql_virtual_schema_count(x->env) > 1)
		sql_node_prop(&s->node, "Schemas",
		    key_columns(x->arena, t, &s->rows.by.schemas));
	*out = &s->node;
	return NULL;
}
