/* Errors for names that no scope has, with PostgreSQL's hints. */
#include "sql/bind/bind_int.h"

#define NAME_NEAR_MAX 64

/* Levenshtein distance, as far as it stays below `most`. */
static uint32_t
distance(const char *x, const char *y, uint32_t most)
{
	uint32_t row[NAME_NEAR_MAX + 1];
	uint32_t nx = (uint32_t)strlen(x), ny = (uint32_t)strlen(y);

	if (nx > NAME_NEAR_MAX || ny > NAME_NEAR_MAX)
		return most;
	for (uint32_t k = 0; k <= ny; k++)
		row[k] = k;
	for (uint32_t i = 1; i <= nx; i++) {
		uint32_t diag = row[0];

		row[0] = i;
		for (uint32_t k = 1; k <= ny; k++) {
			uint32_t d = diag + (x[i - 1] != y[k - 1]);

			diag = row[k];
			if (row[k] + 1 < d)
				d = row[k] + 1;
			if (row[k - 1] + 1 < d)
				d = row[k - 1] + 1;
			row[k] = d;
		}
	}
	return row[ny] < most ? row[ny] : most;
}

/* The columns whose names are closest to one that was not found. */
struct nearest {
	const char *qualifier, *name;
	const struct sql_rel *exact; /* has the column, but is out of sight */
	const char *rel[2], *col[2];
	uint32_t best, n;
};

/* PostgreSQL's rule: at most 3 edits and at most half of the name. */
static void
note_rel(struct nearest *near, const struct sql_rel *r)
{
	uint32_t far =
	    near->qualifier ? distance(near->qualifier, r->name, 4) : 0;
	uint32_t len = (uint32_t)strlen(near->name);

	for (uint32_t k = 0; k < r->n_cols; k++) {
		uint32_t d = distance(near->name, r->cols[k].name, 4);

		if (d + far == 0 && !near->exact)
			near->exact = r;
		if (d > len / 2 || d + far > 3 || d + far > near->best)
			continue;
		if (d + far < near->best)
			near->n = 0;
		near->best = d + far;
		if (near->n < 2) {
			near->rel[near->n] = r->name;
			near->col[near->n] = r->cols[k].name;
		}
		near->n++;
	}
}

struct err *
sql_missing_column(
    struct sql_ectx *c, const char *item, const char *name, int position)
{
	struct arena *a = c->b->arena;
	struct nearest near = {.qualifier = item, .name = name, .best = 4};
	struct err *e = item ? ERR(a, ERRCODE_UNDEFINED_COLUMN,
				   "column %s.%s does not exist", item, name)
			     : ERR(a, ERRCODE_UNDEFINED_COLUMN,
				   "column \"%s\" does not exist", name);

	for (const struct sql_scope *s = c->scope; s; s = s->outer)
		for (uint32_t i = 0; i < s->query->n_rels; i++)
			note_rel(&near, s->query->rels[i]);
	if (near.exact)
		err_hint(e,
		    "There is a column named \"%s\" in table \"%s\", but it "
		    "cannot be referenced from this part of the query.",
		    name, near.exact->name);
	else if (near.n == 1)
		err_hint(e,
		    "Perhaps you meant to reference the column \"%s.%s\".",
		    near.rel[0], near.col[0]);
	else if (near.n == 2)
		err_hint(e,
		    "Perhaps you meant to reference the column \"%s.%s\" or "
		    "the column \"%s.%s\".",
		    near.rel[0], near.col[0], near.rel[1], near.col[1]);
	return err_at(e, position);
}

static bool
is_alias_of(const struct sql_item *it, const char *name)
{
	return it->rel && it->rel->aliased && it->rel->table &&
	       str_eq(it->rel->table->name, str_c(name));
}

static struct err *
out_of_sight(
    struct arena *a, const struct sql_scope *s, uint32_t i, const char *name)
{
	const struct sql_item *it = s->query->items.list[i];
	struct err *e = ERR(a, ERRCODE_UNDEFINED_TABLE,
	    "invalid reference to FROM-clause entry for table \"%s\"", name);

	if (strcmp(it->name, name) != 0 && !s->hidden && i >= s->first &&
	    !it->renamed)
		return err_hint(e,
		    "Perhaps you meant to reference the table alias \"%s\".",
		    it->name);
	return err_hint(e,
	    "There is an entry for table \"%s\", but it cannot be referenced "
	    "from this part of the query.",
	    it->name);
}

struct err *
sql_missing_item(struct sql_ectx *c, const char *name, int position)
{
	struct arena *a = c->b->arena;

	for (const struct sql_scope *s = c->scope; s; s = s->outer)
		for (uint32_t i = 0; i < s->query->items.n; i++) {
			const struct sql_item *it = s->query->items.list[i];

			if (it->name && (strcmp(it->name, name) == 0 ||
					    is_alias_of(it, name)))
				return err_at(
				    out_of_sight(a, s, i, name), position);
		}
	return err_at(ERR(a, ERRCODE_UNDEFINED_TABLE,
			  "missing FROM-clause entry for table \"%s\"", name),
	    position);
}
