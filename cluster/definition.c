#include "cluster/definition.h"

#include "cluster/catalog_kind.h"
#include "cluster/catalog_link.h"
#include "cluster/oid.h"

struct list {
	struct arena *arena;
	struct cl_definition **end;
	struct cl_definition next; /* the object, part and type */
};

static void
add_text(struct list *l, enum cl_definition_kind kind, const struct str *text,
    const struct cl_reference *const *references, const uint32_t *n)
{
	struct cl_definition *d;

	if (!text->len)
		return;
	d = *l->end = arena_dup(l->arena, &l->next, sizeof *d);
	d->kind = kind;
	d->text = text;
	d->references = references;
	d->n_references = n;
	l->end = &d->next;
}

static void
add(struct list *l, enum cl_definition_kind kind, const struct cl_stored_sql *s)
{
	l->next.settings = s;
	if (s)
		add_text(l, kind, &s->text, &s->references, &s->n_references);
	l->next.settings = NULL;
}

static void
add_column(struct list *l, const struct cl_column *c)
{
	l->next.type = c->type;
	add_text(l, CL_DEF_VALUE, &c->default_sql, &c->default_types,
	    &c->n_default_types);
	add(l, CL_DEF_ROW, c->generated);
	l->next.type = 0;
}

static void
add_keys(struct list *l, const struct cl_index *x)
{
	for (uint32_t i = 0; i < x->n_columns; i++)
		add_text(l, CL_DEF_ROW, &x->columns[i].expr_sql, &x->references,
		    &x->n_references);
	add_text(
	    l, CL_DEF_ROW, &x->where_sql, &x->references, &x->n_references);
}

static void
add_routine(struct list *l, const struct cl_routine *f)
{
	add(l, CL_DEF_BODY, f->standard_body ? &f->body : NULL);
	for (uint32_t i = 0; i < f->n_args; i++) {
		l->next.type = f->args[i].type;
		add(l, CL_DEF_VALUE, f->args[i].default_value);
	}
}

static void
add_whole(struct list *l, const struct cl_object *o)
{
	switch (o->kind) {
	case CL_TABLE:
		add(l, CL_DEF_KEY, o->u.table.partitioning.key);
		add(l, CL_DEF_QUERY, o->u.table.query);
		break;
	case CL_VIEW:
		add(l, CL_DEF_QUERY, &o->u.view.definition);
		break;
	case CL_TYPE:
		add_column(l, &o->u.type.base);
		break;
	case CL_INDEX:
		add_keys(l, &o->u.index);
		break;
	case CL_STATISTICS:
		add_keys(l, &o->u.statistics.keys);
		break;
	case CL_ROUTINE:
		add_routine(l, &o->u.routine);
		break;
	case CL_TRIGGER:
		add(l, CL_DEF_WHEN, o->u.trigger.when);
		break;
	case CL_POLICY:
		add(l, CL_DEF_POLICY, o->u.policy.visible);
		add(l, CL_DEF_POLICY, o->u.policy.check);
		break;
	case CL_RULE:
		add(l, CL_DEF_RULE, &o->u.rule.definition);
		break;
	case CL_PUBLICATION_TABLE:
		add(l, CL_DEF_POLICY, o->u.entry.filter);
		break;
	default:
		break;
	}
}

const struct cl_definition *
cl_definitions(struct arena *a, const struct cl_object *o)
{
	struct cl_definition *first = NULL;
	struct list l = {a, &first, {.of = o}};
	uint32_t n_checks, n_columns;
	const struct cl_check *checks = cl_object_checks(o, &n_checks);
	const struct cl_column *columns = cl_object_columns(o, &n_columns);

	add_whole(&l, o);
	l.next.part = CL_SUB_CHECK;
	for (; l.next.index < n_checks; l.next.index++)
		add(&l, o->kind == CL_TYPE ? CL_DEF_DOMAIN : CL_DEF_ROW,
		    &checks[l.next.index].condition);
	l.next.part = CL_SUB_DEFAULT;
	for (l.next.index = 0; l.next.index < n_columns; l.next.index++)
		add_column(&l, &columns[l.next.index]);
	return first;
}

struct cl_stored_sql
cl_definition_sql(const struct cl_definition *d)
{
	return d->settings ? *d->settings
			   : (struct cl_stored_sql){.text = *d->text,
				 .references = *d->references,
				 .n_references = *d->n_references};
}

void
cl_definition_set(const struct cl_definition *d, struct cl_stored_sql sql)
{
	if (d->settings)
		*(struct cl_stored_sql *)(uintptr_t)d->settings = sql;
	*(struct str *)(uintptr_t)d->text = sql.text;
	*(const struct cl_reference **)(uintptr_t)d->references =
	    sql.references;
	*(uint32_t *)(uintptr_t)d->n_references = sql.n_references;
}

const struct cl_object *
cl_definition_subject(const struct cl_catalog *c, const struct cl_object *o)
{
	if (o->kind == CL_INDEX)
		return cl_find(c, CL_TABLE, o->u.index.table);
	if (o->kind == CL_STATISTICS)
		return cl_relation_by_oid(c, o->u.statistics.table);
	if (o->kind == CL_PUBLICATION_TABLE)
		return cl_relation_by_oid(c, o->u.entry.target);
	return cl_kinds[o->kind].attached ? cl_object_relation(c, o) : o;
}

struct cl_object *
cl_object_copy(struct arena *a, const struct cl_object *o)
{
	struct cl_object *copy = arena_dup(a, o, sizeof *o);
	struct err *e;
	struct buf b;

	buf_init(&b, a);
	cl_object_encode(&b, o);
	e = cl_object_decode(a, o->kind, o->id, buf_view(&b), copy);
	ASSERT(!e);
	return copy;
}

bool
cl_definitions_are_bound(const struct cl_catalog *c, const struct cl_object *o)
{
	const struct cl_cluster *cluster = cl_catalog_cluster(c);
	uint32_t database = cl_object_database(c, o);

	if (cluster->level < CL_FEATURE_BOUND_DEFINITIONS ||
	    (cluster->converting_from &&
		cluster->converting_from < CL_FEATURE_BOUND_DEFINITIONS))
		return false;
	for (size_t at = 0;
	     (o = cl_linked(c, CL_LINK_UNBOUND_SCHEMAS, 0, &at));)
		if (o->u.schema.database == database)
			return false;
	return true;
}
