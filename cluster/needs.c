#include "cluster/needs.h"

#include "cluster/definition.h"

#include <ctype.h>

struct walk {
	cl_need_visit *visit;
	void *arg;
	const struct cl_object *of;
	struct cl_need next;
};

uint32_t
cl_default_next_oid(struct str text, size_t *at, size_t *from)
{
	static const struct str tail = {"'::regclass", 11};

	for (size_t i = *at; i < text.len; i++) {
		size_t k = i + 1;
		uint64_t id;

		if (text.p[i] != '\'')
			continue;
		while (k < text.len && isdigit((unsigned char)text.p[k]))
			k++;
		if (!str_has_prefix(str_skip(text, k), tail) ||
		    !str_u64(str_of(text.p + i + 1, k - i - 1), &id) || !id ||
		    id > UINT32_MAX)
			continue;
		*from = i;
		*at = k + tail.len;
		return (uint32_t)id;
	}
	return 0;
}

static void
need(struct walk *w, enum cl_kind kind, const uint32_t *number, unsigned flags)
{
	if (!*number ||
	    (kind == CL_TYPE && *number <= CL_TYPE_ID_MASK &&
		!cl_is_extension_type(*number)) ||
	    ((kind == CL_ROUTINE || kind == CL_TS_DICTIONARY) &&
		*number < CL_ID_FIRST))
		return;
	w->next.of = w->of;
	w->next.kind = kind;
	w->next.number = number;
	w->next.flags = flags;
	w->visit(w->arg, &w->next);
}

static void
need_columns(struct walk *w, const uint32_t *table, const uint32_t *columns,
    uint32_t n, unsigned flags)
{
	for (uint32_t i = 0; i < n; i++) {
		w->next.column = columns[i];
		need(w, CL_TABLE, table, flags);
	}
	w->next.column = 0;
}

/* The value may be the OID of a built-in object. A role can be dropped. */
static void
need_constant(struct walk *w, const struct cl_reference *r)
{
	switch (r->schema) {
	case 2205: /* regclass */
		need(w, CL_TABLE, &r->id, CL_NEED_OID | CL_NEED_OPTIONAL);
		break;
	case 2206: /* regtype */
		need(w, CL_TYPE, &r->id, CL_NEED_OPTIONAL);
		break;
	case 24:   /* regproc */
	case 2202: /* regprocedure */
		need(w, CL_ROUTINE, &r->id, CL_NEED_OPTIONAL);
		break;
	case 2203: /* regoper */
	case 2204: /* regoperator */
		need(w, CL_OPERATOR, &r->id, CL_NEED_OPTIONAL);
		break;
	case 4089: /* regnamespace */
		need(w, CL_SCHEMA, &r->id, CL_NEED_OPTIONAL);
		break;
	default:
		break;
	}
}

static void
need_references(struct walk *w, const struct cl_reference *r, uint32_t n)
{
	for (; n; r++, n--) {
		w->next.reference = r;
		if (r->kind == CL_CONSTANT)
			need_constant(w, r);
		else if (!cl_reference_is_label(r))
			need(w, r->kind, &r->id, 0);
	}
	w->next.reference = NULL;
}

static void
of_sql(struct walk *w, const struct cl_stored_sql *sql)
{
	if (sql)
		need_references(w, sql->references, sql->n_references);
}

static void
need_collation(struct walk *w, uint32_t number)
{
	uint32_t id = cl_collation_id(number);

	need(w, CL_COLLATION, &id, 0);
	w->next.number = NULL;
}

/* A sequence that is created with the table is not in the snapshot yet. */
static void
of_column(struct walk *w, const struct cl_column *c)
{
	size_t at = 0, from;
	uint32_t oid;

	need(w, CL_TYPE, c->domain ? &c->domain : &c->type, 0);
	if (!(c->flags & CL_COL_DROPPED))
		need_collation(w, c->collation);
	if (w->next.part == CL_SUB_COLUMN)
		w->next.part = CL_SUB_DEFAULT;
	while ((oid = cl_default_next_oid(c->default_sql, &at, &from)))
		need(w, CL_SEQUENCE, &oid, CL_NEED_OID | CL_NEED_OPTIONAL);
	need_references(w, c->default_types, c->n_default_types);
	of_sql(w, c->generated);
}

static void
of_parts(struct walk *w, const struct cl_column *columns, uint32_t n_columns,
    const struct cl_check *checks, uint32_t n_checks)
{
	for (uint32_t i = 0; i < n_columns; i++) {
		w->next = (struct cl_need){.part = CL_SUB_COLUMN, .index = i};
		of_column(w, &columns[i]);
	}
	for (uint32_t i = 0; i < n_checks; i++) {
		w->next = (struct cl_need){.part = CL_SUB_CHECK, .index = i};
		of_sql(w, &checks[i].condition);
	}
	w->next = (struct cl_need){.part = CL_SUB_WHOLE};
}

/* ---- by kind ---- */

static void
of_table(struct walk *w, const struct cl_table *t)
{
	need(w, CL_SCHEMA, &t->schema, 0);
	need(w, CL_TABLE, &t->partitioning.parent, CL_NEED_OID | CL_NEED_OWNED);
	for (uint32_t i = 0; i < t->n_parents; i++)
		need(w, CL_TABLE, &t->parents[i], CL_NEED_OID);
	of_sql(w, t->partitioning.key);
	of_sql(w, t->query);
	of_parts(w, t->columns, t->n_columns, t->checks, t->n_checks);
}

static void
of_index(struct walk *w, const struct cl_index *x)
{
	if (!x->n_columns)
		need(w, CL_TABLE, &x->table, CL_NEED_OWNED);
	for (uint32_t i = 0; i < x->n_columns; i++) {
		need_columns(
		    w, &x->table, &x->columns[i].column, 1, CL_NEED_OWNED);
		if (!x->columns[i].column)
			need(w, CL_TYPE, &x->columns[i].type, 0);
		need_collation(w, x->columns[i].collation);
	}
	need_columns(w, &x->table, x->inputs, x->n_inputs, CL_NEED_OWNED);
	need_columns(w, &x->table, x->include, x->n_include, CL_NEED_OWNED);
	need(w, CL_INDEX, &x->inherited_from,
	    CL_NEED_OID | CL_NEED_OWNED | CL_NEED_OPTIONAL);
	need_references(w, x->references, x->n_references);
}

static void
of_foreign(struct walk *w, const struct cl_foreign *f)
{
	need_columns(w, &f->table, f->columns, f->n_columns, CL_NEED_OWNED);
	need_columns(w, &f->parent, f->refs, f->n_columns, 0);
	need(w, CL_INDEX, &f->key, 0);
}

static void
of_type(struct walk *w, const struct cl_type *t)
{
	need(w, CL_SCHEMA, &t->schema, 0);
	need(w, CL_ROUTINE, &t->subtype_diff, 0);
	of_column(w, &t->base);
	of_parts(w, t->fields, t->n_fields, t->checks, t->n_checks);
}

static void
of_routine(struct walk *w, const struct cl_routine *f)
{
	need(w, CL_SCHEMA, &f->schema, 0);
	need(w, CL_TYPE, &f->returns, 0);
	for (uint32_t i = 0; i < f->n_args; i++) {
		need(w, CL_TYPE, &f->args[i].type, 0);
		of_sql(w, f->args[i].default_value);
	}
	of_sql(w, &f->body);
}

/* The first reference of a WHEN condition lists the columns that it reads. */
static void
of_trigger(struct walk *w, const struct cl_trigger *t)
{
	const struct cl_reference *when =
	    t->when && t->when->n_references ? t->when->references : NULL;

	need(w, CL_TABLE, &t->relation, CL_NEED_OID | CL_NEED_OWNED);
	need(w, CL_TABLE, &t->referenced, CL_NEED_OID | CL_NEED_OWNED);
	need(w, CL_TRIGGER, &t->inherited_from, CL_NEED_OWNED);
	need(w, CL_ROUTINE, &t->routine, 0);
	need(w, CL_EXTENSION, &t->extension, 0);
	need_columns(w, &t->relation, t->columns, t->n_columns, CL_NEED_OID);
	for (uint32_t i = 0; when && i < when->n_columns; i++)
		need_columns(
		    w, &t->relation, &when->columns[i].id, 1, CL_NEED_OID);
	if (when)
		need_references(w, when + 1, t->when->n_references - 1);
}

static void
of_statistics(struct walk *w, const struct cl_statistics *s)
{
	const unsigned flags = CL_NEED_OID | CL_NEED_OWNED;

	need(w, CL_SCHEMA, &s->schema, 0);
	for (uint32_t i = 0; i < s->keys.n_columns; i++)
		need_columns(
		    w, &s->table, &s->keys.columns[i].column, 1, flags);
	need_columns(w, &s->table, s->keys.inputs, s->keys.n_inputs, flags);
	need_references(w, s->keys.references, s->keys.n_references);
}

static void
of_callee(struct walk *w, const struct cl_callee *f)
{
	need(w, CL_ROUTINE, &f->routine, 0);
	need(w, CL_EXTENSION, &f->extension, 0);
}

static void
of_operator(struct walk *w, const struct cl_operator *op)
{
	need(w, CL_SCHEMA, &op->schema, 0);
	need(w, CL_TYPE, &op->args[0], 0);
	need(w, CL_TYPE, &op->args[1], 0);
	need(w, CL_TYPE, &op->result, 0);
	of_callee(w, &op->function);
}

static void
of_cast(struct walk *w, const struct cl_cast *k)
{
	need(w, CL_DATABASE, &k->database, CL_NEED_OWNED);
	need(w, CL_TYPE, &k->source, 0);
	need(w, CL_TYPE, &k->target, 0);
	of_callee(w, &k->function);
}

static void
of_event_trigger(struct walk *w, const struct cl_event_trigger *t)
{
	need(w, CL_DATABASE, &t->database, CL_NEED_OWNED);
	need(w, CL_ROUTINE, &t->routine, 0);
}

static void
of_ts_config(struct walk *w, const struct cl_ts_config *c)
{
	need(w, CL_SCHEMA, &c->schema, 0);
	need(w, CL_EXTENSION, &c->extension, 0);
	for (uint32_t i = 0; i < c->n_mappings; i++)
		need(w, CL_TS_DICTIONARY, &c->mappings[i].dictionary, 0);
}

/* Its schema may be pg_catalog. */
static void
of_extension(struct walk *w, const struct cl_extension *x)
{
	need(w, CL_DATABASE, &x->database, CL_NEED_OWNED);
	need(w, CL_SCHEMA, &x->schema, CL_NEED_OPTIONAL);
	need(w, CL_EXTENSION, &x->prerequisite, 0);
	for (uint32_t i = 0; i < x->n_required; i++)
		need(w, CL_EXTENSION, &x->required[i], 0);
}

static void
of_published_table(struct walk *w, const struct cl_publication_entry *e)
{
	need(w, CL_PUBLICATION, &e->publication, CL_NEED_OWNED);
	need(w, CL_TABLE, &e->target, CL_NEED_OID | CL_NEED_OWNED);
	need_columns(w, &e->target, e->columns, e->n_columns, CL_NEED_OID);
	need_columns(w, &e->target, e->inputs, e->n_inputs, CL_NEED_OID);
	of_sql(w, e->filter);
}

static void
of_replication(struct walk *w, const struct cl_object *o)
{
	if (o->kind == CL_PUBLICATION) {
		need(w, CL_DATABASE, &o->u.publication.database, CL_NEED_OWNED);
	} else if (o->kind == CL_SUBSCRIPTION) {
		need(
		    w, CL_DATABASE, &o->u.subscription.database, CL_NEED_OWNED);
	} else if (o->kind == CL_REPLICATION_SLOT) {
		need(w, CL_DATABASE, &o->u.slot.database, CL_NEED_OWNED);
	} else if (o->kind == CL_PUBLICATION_TABLE) {
		of_published_table(w, &o->u.entry);
	} else if (o->kind == CL_PUBLICATION_SCHEMA) {
		need(w, CL_PUBLICATION, &o->u.entry.publication, CL_NEED_OWNED);
		need(w, CL_SCHEMA, &o->u.entry.target, CL_NEED_OWNED);
	}
}

static void
of_policy(struct walk *w, const struct cl_policy *p)
{
	need(w, CL_TABLE, &p->table, CL_NEED_OID | CL_NEED_OWNED);
	of_sql(w, p->visible);
	of_sql(w, p->check);
}

static void
of_rule(struct walk *w, const struct cl_rule *r)
{
	need(w, CL_TABLE, &r->relation, CL_NEED_OID | CL_NEED_OWNED);
	of_sql(w, &r->definition);
}

void
cl_each_need(const struct cl_object *o, cl_need_visit *visit, void *arg)
{
	struct walk w = {.visit = visit, .arg = arg, .of = o};

	if (!o->unnamed)
		need(&w, CL_EXTENSION, &o->extension,
		    CL_NEED_OWNED | CL_NEED_MEMBER);
	switch (o->kind) {
	case CL_SCHEMA:
		if (!cl_id_is_temp(o->id))
			need(&w, CL_DATABASE, &o->u.schema.database,
			    CL_NEED_OWNED);
		break;
	case CL_TABLE:
		of_table(&w, &o->u.table);
		break;
	case CL_INDEX:
		of_index(&w, &o->u.index);
		break;
	case CL_SEQUENCE:
		need(&w, CL_SCHEMA, &o->u.sequence.schema, 0);
		need_columns(&w, &o->u.sequence.table, &o->u.sequence.column, 1,
		    CL_NEED_OWNED);
		break;
	case CL_FOREIGN:
		of_foreign(&w, &o->u.foreign);
		break;
	case CL_VIEW:
		need(&w, CL_SCHEMA, &o->u.view.schema, 0);
		of_sql(&w, &o->u.view.definition);
		of_parts(&w, o->u.view.columns, o->u.view.n_columns, NULL, 0);
		break;
	case CL_TYPE:
		of_type(&w, &o->u.type);
		break;
	case CL_EXTENSION:
		of_extension(&w, &o->u.extension);
		break;
	case CL_ROUTINE:
		of_routine(&w, &o->u.routine);
		break;
	case CL_TRIGGER:
		of_trigger(&w, &o->u.trigger);
		break;
	case CL_STATISTICS:
		of_statistics(&w, &o->u.statistics);
		break;
	case CL_OPERATOR:
		of_operator(&w, &o->u.op);
		break;
	case CL_CAST:
		of_cast(&w, &o->u.cast);
		break;
	case CL_EVENT_TRIGGER:
		of_event_trigger(&w, &o->u.event_trigger);
		break;
	case CL_COLLATION:
		need(&w, CL_SCHEMA, &o->u.collation.schema, 0);
		break;
	case CL_TS_CONFIG:
		of_ts_config(&w, &o->u.ts_config);
		break;
	case CL_TS_DICTIONARY:
		need(&w, CL_SCHEMA, &o->u.ts_dictionary.schema, 0);
		need(&w, CL_EXTENSION, &o->u.ts_dictionary.extension, 0);
		break;
	case CL_POLICY:
		of_policy(&w, &o->u.policy);
		break;
	case CL_RULE:
		of_rule(&w, &o->u.rule);
		break;
	default:
		of_replication(&w, o);
		break;
	}
}
