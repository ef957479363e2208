#include "sql/rewrite/stored_target.h"

#include "sql/bind/stored.h"
#include "sql/rewrite/target.h"
#include "sql/routine/resolve.h"
#include "sql/routine/signature.h"

uint32_t
sql_named_target(const struct sql_change *ch)
{
	return sql_change_maps_columns(ch) ? ch->views->levels->view->id
					   : ch->table->id;
}

static bool
is_argument(const struct sql_env *env, const char *name)
{
	const struct cl_routine *f =
	    env->body ? env->body->callable->routine : NULL;

	for (uint32_t i = 0; f && i < f->n_args; i++)
		if (str_eq(f->args[i].name, str_c(name)))
			return true;
	return false;
}

void
sql_stored_target_item(
    struct sql_bind *b, uint32_t relation, struct sql_item *it)
{
	const struct cl_reference *note = sql_stored_note_on(b->env, relation);
	struct sql_rel *r = it->rel;
	uint32_t n = 0;

	if (!note)
		return;
	if (!r->aliased)
		it->name = r->name = arena_cstr(b->arena, note->name);
	for (uint32_t i = 0; i < it->n_cols; i++)
		for (uint32_t k = i; k < note->n_columns && n <= i; k++)
			if (note->columns[k].id == r->cols[i].id) {
				it->cols[i].name =
				    arena_cstr(b->arena, note->columns[k].name);
				n = i + 1;
			}
	/* The body itself may add columns to an open table. They stay in sight,
	 * but do not take the place of an argument. */
	if (r->table && r->table->open) {
		for (uint32_t i = n; i < it->n_cols; i++)
			if (is_argument(b->env, it->cols[i].name))
				it->cols[i].name = "?column?";
		return;
	}
	r->n_later = r->n_cols - n;
	it->n_cols = n;
}

const char *
sql_stored_target_column(
    struct sql_bind *b, uint32_t relation, const char *written)
{
	const struct cl_reference *note = sql_stored_note_on(b->env, relation);

	for (uint32_t i = 0; note && i < note->n_columns; i++) {
		const struct cl_object *o;
		const struct cl_column *now;

		if (!str_eq(note->columns[i].name, str_c(written)))
			continue;
		o = sql_stored_relation(b->env->catalog, note);
		now = o->kind == CL_VIEW ? &o->u.view.columns[i]
					 : cl_table_column_id(&o->u.table,
					       note->columns[i].id);
		return now ? arena_cstr(b->arena, now->name) : written;
	}
	return written;
}

bool
sql_needs_arbiter(const struct sql_env *env)
{
	return !env->stored || (!env->stored->recording && !env->stored->trace);
}

bool
sql_needs_writable(const struct sql_env *env)
{
	return !env->stored || !env->stored->trace;
}
