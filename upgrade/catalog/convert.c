#include "upgrade/catalog/convert.h"

#include "base/map.h"
#include "cluster/catalog_kind.h"
#include "cluster/catalog_link.h"
#include "cluster/definition.h"
#include "cluster/event_log.h"
#include "cluster/options.h"
#include "cluster/roles.h"
#include "cluster/templates.h"
#include "expr/index.h"
#include "expr/index_libraries.h"
#include "expr/name_settings.h"
#include "expr/new_names.h"
#include "expr/text/collation.h"
#include "upgrade/catalog/compat.h"
#include "upgrade/catalog/former.h"
#include "upgrade/catalog/kept_level.h"
#include "upgrade/catalog/reach.h"

/* Keeps one change well within the size of a log entry. */
#define BATCH_BYTES (1u << 20)
#define STEM_MAX    52u /* leaves room for a number in a name */
#define EVERY_LEVEL 0u  /* of a step that runs in each raise */

struct conversion {
	struct arena *arena;
	struct cl_ddl *ddl;
	const struct map *only; /* NULL: all objects, in batches */
	uint32_t from, to;

	/* Both include the changes of the earlier steps. */
	const struct cl_catalog *catalog;
	struct ex_reach *reach; /* NULL until a step needs it */
};

static struct str
label_of(const struct cl_catalog *c, enum cl_kind kind, uint32_t id)
{
	const struct cl_object *o = cl_find(c, kind, id);

	return o ? cl_object_label(o) : STR("");
}

void
ex_upgrade_log(struct arena *a, struct cl_ddl *d, const struct cl_catalog *c,
    const struct cl_object *o, const char *what)
{
	struct str schema = label_of(c, CL_SCHEMA, cl_object_parent_id(o));
	const struct cl_logged_event event = {.category = CL_EVENT_JOB,
	    .command = STR("UPGRADE"),
	    .objects =
		str_c(arena_printf(a, "%s %.*s.%.*s", cl_kind_name(o->kind),
		    STR_FMT(schema), STR_FMT(cl_object_label(o)))),
	    .statement = str_c(what),
	    .database = label_of(c, CL_DATABASE, cl_object_database(c, o))};

	(void)cl_ddl_log(d, &event);
}

/* Copies are new objects, and their statement has its own event. */
static void
report(struct conversion *x, const struct cl_object *o, const char *what)
{
	if (!x->only)
		ex_upgrade_log(x->arena, x->ddl, x->catalog, o, what);
}

static const struct ex_reach *
reach_of(struct conversion *x)
{
	if (!x->reach)
		x->reach = ex_reach_new(x->arena, x->catalog);
	return x->reach;
}

/* Only its own transaction may change an object that has a hold. */
static bool
may_convert(const struct conversion *x, uint32_t id)
{
	if (x->only)
		return map_get(x->only, MAP_KEY(&id));
	return !cl_id_is_temp(id) && !cl_find(x->catalog, CL_HOLD, id);
}

/* ---- the steps ---- */

static bool
record_libraries(struct conversion *x, struct cl_object *o)
{
	struct cl_index *index = &o->u.index;

	if (x->from < CL_FEATURE_INVERTED_INDEXES ||
	    !ex_index_is_stored(index) || index->term_libraries.len)
		return false;
	index->term_libraries = ex_index_libraries(x->arena, index);
	return index->term_libraries.len;
}

/* Which keys have a collation is known only to the binder. */
static bool
record_icu(struct conversion *x, struct cl_object *o)
{
	struct cl_partitioning *p = &o->u.table.partitioning;

	(void)x;
	if (!p->strategy || p->icu_version)
		return false;
	p->icu_version = (uint32_t)ex_icu_version();
	return true;
}

/* For the routines that pin_names marks. */
static void
note_in_owner(struct conversion *x, const struct cl_object *o)
{
	const struct cl_object *old =
	    cl_ddl_find(x->ddl, CL_ROLE, cl_object_owner(x->catalog, o));
	struct cl_object role;

	if (!old || old->u.role.superuser || cl_predefined_role(old->id) ||
	    cl_find(x->catalog, CL_HOLD, old->id))
		return;
	role = *old;
	if (ex_note_name(x->arena, &role.u.role, o, x->from, x->to))
		cl_ddl_replace(x->ddl, &role);
}

/* The name goes into the list of the object's database. A superuser's object
 * needs no entry, and one would open the name to every role. */
static bool
keep_name(struct conversion *x, struct cl_object *o)
{
	const struct str name = ex_contested_name(o, x->from, x->to);
	const struct cl_object *old;
	struct cl_object db;

	if (!o->unnamed && x->from < CL_FEATURE_CONVERSION)
		note_in_owner(x, o);
	if (!name.len || o->unnamed || !ex_keeps_names(x->catalog) ||
	    cl_role_is_superuser(x->catalog, cl_object_owner(x->catalog, o)))
		return false;
	old =
	    cl_ddl_find(x->ddl, CL_DATABASE, cl_object_database(x->catalog, o));
	if (!old || !may_convert(x, old->id))
		return false;
	db = *old;
	if (!ex_make_overridable(x->arena, &db.u.database, name))
		return false;
	cl_ddl_replace(x->ddl, &db);
	report(x, o, "keeps its name by " EX_OVERRIDABLE_NAMES);
	return false;
}

/* Other bodies are bound when they are stored. */
static bool
pin_names(struct conversion *x, struct cl_object *o)
{
	struct cl_routine *f = &o->u.routine;
	const struct str before = f->options;

	if (f->standard_body || f->form == CL_AGGREGATE ||
	    cl_options_reset(x->arena, before, STR(EX_ROUTINE_FORMER_NAMES))
		    .len != before.len)
		return false;
	f->options = cl_options_set(
	    x->arena, before, STR(EX_ROUTINE_FORMER_NAMES), STR("1"));
	return true;
}

/* At levels 10 and 11, the role that wrote a row decided what such a name
 * meant.
 */
static bool
mark_contested(struct conversion *x, struct cl_object *o)
{
	const uint32_t before = o->u.table.unverified;

	if (x->from < CL_FEATURE_GEOMETRY && ex_keeps_names(x->catalog))
		return false;
	if (!x->reach)
		x->reach = ex_reach_of_rivals(x->arena, x->catalog, true);
	o->u.table.unverified |= ex_reach_results(x->reach, o->id);
	return o->u.table.unverified != before;
}

/* A procedure with a SET clause could no longer commit. */
static bool
keep_results(struct conversion *x, struct cl_object *o)
{
	struct cl_routine *f = &o->u.routine;

	if (f->form != CL_FUNCTION || !ex_routine_follows_level(f) ||
	    !ex_reach_uses(reach_of(x), o->id))
		return false;
	if (x->to < CL_FEATURE_CONVERSION)
		ex_routine_pin_provisionally(x->arena, f);
	else
		ex_routine_set_level(x->arena, f, EX_FORMER_VALUES);
	report(x, o, "keeps its results by a SET clause");
	return true;
}

static bool
confirm_pin(struct conversion *x, struct cl_object *o)
{
	return ex_routine_confirm_pin(x->arena, &o->u.routine);
}

static bool
mark_unverified(struct conversion *x, struct cl_object *o)
{
	uint32_t before = o->u.table.unverified;

	o->u.table.unverified |= ex_reach_results(reach_of(x), o->id);
	return o->u.table.unverified != before;
}

/* A dump cannot be restored if a relation has the name of a primary key. */
static bool
rename_key(struct conversion *x, struct cl_object *o)
{
	struct cl_table *t = &o->u.table;
	struct str stem = t->pkey_name;
	uint32_t number = t->id; /* differs from those of the other keys */
	size_t at;

	if (!cl_table_has_key(t) || !cl_ddl_named(x->ddl, t->schema, stem))
		return false;
	t->pkey_alias = stem;
	while (stem.len > STEM_MAX || !str_utf8(stem, &at))
		stem.len--;
	do {
		t->pkey_name = str_c(
		    arena_printf(x->arena, "%.*s_%u", STR_FMT(stem), number++));
		at = 0;
	} while (cl_each_with_name(x->catalog, t->pkey_name, &at));
	report(x, o,
	    arena_printf(x->arena, "primary key %.*s is renamed to %.*s",
		STR_FMT(t->pkey_alias), STR_FMT(t->pkey_name)));
	return true;
}

/* Only the binder can convert a definition. The mark is on its schema. */
static bool
mark_unbound(struct conversion *x, struct cl_object *o)
{
	const struct cl_object *subject = cl_definition_subject(x->catalog, o);
	const struct cl_object *old =
	    subject
		? cl_ddl_find(x->ddl, CL_SCHEMA, cl_object_parent_id(subject))
		: NULL;
	struct cl_object schema;

	if (!old || old->u.schema.unbound ||
	    (!x->only && cl_find(x->catalog, CL_HOLD, old->id)) ||
	    !cl_definitions(x->arena, o))
		return false;
	schema = *old;
	schema.u.schema.unbound = true;
	cl_ddl_replace(x->ddl, &schema);
	return false;
}

static bool
keep_database_level(struct conversion *x, struct cl_object *o)
{
	struct cl_database *db = &o->u.database;
	bool pinned;

	if (x->to < CL_FEATURE_KEPT_COMPATIBILITY)
		return false;
	pinned = ex_pin_current(x->arena, &db->settings, x->from);
	if (db->kept_level)
		return pinned;
	db->kept_level = ex_release_level(x->from);
	return true;
}

static bool
pin_current(struct conversion *x, struct cl_object *o)
{
	struct str *list =
	    o->kind == CL_ROLE ? &o->u.role.settings : &o->u.routine.settings;

	return x->to >= CL_FEATURE_KEPT_COMPATIBILITY &&
	       ex_pin_current(x->arena, list, x->from);
}

/* A database's entry for a role has that role's id and a colon first. */
static bool
is_audit_setting(struct str name)
{
	const char *colon = memchr(name.p, ':', name.len);
	const struct str log = STR("pgaudit.log");

	name = str_skip(name, colon ? (size_t)(colon - name.p) + 1 : 0);
	return str_ieq(name, STR("pgaudit.role")) ||
	       (name.len >= log.len && str_ieq(str_of(name.p, log.len), log));
}

/* Any role could store these defaults, so they must not decide about its audit.
 * They stay visible, as custom parameters whose names end in "_former". */
static bool
set_audit_aside(struct conversion *x, struct cl_object *o)
{
	struct str *list =
	    o->kind == CL_ROLE ? &o->u.role.settings : &o->u.database.settings;
	const struct str suffix = STR("_former");
	struct str rest = *list, name, value;
	bool changed = false;

	while (cl_options_next(&rest, &name, &value)) {
		if (!is_audit_setting(name) ||
		    str_eq(str_skip(name, name.len - suffix.len), suffix))
			continue;
		*list = cl_options_set(x->arena,
		    cl_options_reset(x->arena, *list, name),
		    str_c(arena_printf(
			x->arena, "%.*s%s", STR_FMT(name), suffix.p)),
		    value);
		changed = true;
	}
	return changed;
}

/* A step runs when the cluster passes its level. It returns whether it has
 * changed its copy of the object, and leaves a converted object alone. */
static const struct step {
	uint32_t level;
	enum cl_kind kind;
	bool (*convert)(struct conversion *x, struct cl_object *o);
} steps[] = {
    {CL_FEATURE_NUMBER_FORMS, CL_ROUTINE, keep_results},
    {CL_FEATURE_CONVERSION, CL_TABLE, mark_unverified},
    {CL_FEATURE_CONVERSION, CL_ROUTINE, confirm_pin},
    {EVERY_LEVEL, CL_TABLE, keep_name},
    {EVERY_LEVEL, CL_VIEW, keep_name},
    {EVERY_LEVEL, CL_SEQUENCE, keep_name},
    {EVERY_LEVEL, CL_TYPE, keep_name},
    {EVERY_LEVEL, CL_ROUTINE, keep_name},
    {EVERY_LEVEL, CL_OPERATOR, keep_name},
    {CL_FEATURE_OVERRIDABLE_NAMES, CL_ROUTINE, pin_names},
    {CL_FEATURE_OVERRIDABLE_NAMES, CL_TABLE, mark_contested},
    {CL_FEATURE_INDEX_LIBRARIES, CL_INDEX, record_libraries},
    {CL_FEATURE_LOCALES, CL_TABLE, record_icu},
    /* 0.4.0 stopped after 1,000 tables. */
    {CL_FEATURE_CONVERSION, CL_TABLE, record_icu},
    {CL_FEATURE_CONVERSION, CL_TABLE, rename_key},
    {CL_FEATURE_BOUND_DEFINITIONS, CL_TABLE, mark_unbound},
    {CL_FEATURE_BOUND_DEFINITIONS, CL_VIEW, mark_unbound},
    {CL_FEATURE_BOUND_DEFINITIONS, CL_TYPE, mark_unbound},
    {CL_FEATURE_BOUND_DEFINITIONS, CL_INDEX, mark_unbound},
    {CL_FEATURE_BOUND_DEFINITIONS, CL_STATISTICS, mark_unbound},
    {CL_FEATURE_BOUND_DEFINITIONS, CL_ROUTINE, mark_unbound},
    {CL_FEATURE_BOUND_DEFINITIONS, CL_TRIGGER, mark_unbound},
    {CL_FEATURE_BOUND_DEFINITIONS, CL_POLICY, mark_unbound},
    {CL_FEATURE_BOUND_DEFINITIONS, CL_PUBLICATION_TABLE, mark_unbound},
    {CL_FEATURE_AUDIT, CL_ROLE, set_audit_aside},
    {CL_FEATURE_AUDIT, CL_DATABASE, set_audit_aside},
    {EVERY_LEVEL, CL_DATABASE, keep_database_level},
    {EVERY_LEVEL, CL_ROLE, pin_current},
    {EVERY_LEVEL, CL_ROUTINE, pin_current},
};

/* ---- running them ---- */

/* Returns false if the batch is full before the end. */
static bool
run_steps(struct conversion *x)
{
	for (const struct step *s = steps;
	     s < steps + sizeof steps / sizeof *steps; s++) {
		const struct cl_object *old;

		if (s->level == EVERY_LEVEL
			? x->from == x->to
			: s->level <= x->from || s->level > x->to)
			continue;
		x->catalog = cl_ddl_outcome(x->ddl);
		x->reach = NULL;
		for (size_t at = 0;
		     (old = cl_each(x->catalog, s->kind, &at));) {
			struct cl_object o = *old;

			if (!x->only && cl_ddl_bytes(x->ddl) > BATCH_BYTES)
				return false;
			if (may_convert(x, o.id) && s->convert(x, &o))
				cl_ddl_replace(x->ddl, &o);
		}
	}
	return true;
}

uint32_t
ex_converted_level(const struct cl_catalog *c)
{
	const struct cl_cluster *cluster = cl_catalog_cluster(c);

	if (!cluster)
		return CL_FEATURE_LEVEL;
	return cluster->converting_from ? cluster->converting_from
					: cluster->level;
}

/* A single node raises its level without a client, so the event log has it. */
static void
keep_cluster_level(struct conversion *x, struct cl_object *o)
{
	(void)ex_pin_current(x->arena, &o->u.cluster.settings, x->from);
	cl_ddl_replace(x->ddl, o);
	(void)cl_ddl_log(
	    x->ddl, &(struct cl_logged_event){.category = CL_EVENT_JOB,
			.command = STR("UPGRADE"),
			.objects = STR("cluster"),
			.statement = str_c(arena_printf(x->arena,
			    "existing databases keep " EX_COMPAT_SETTING
			    " %u by default",
			    ex_release_level(x->from)))});
}

bool
ex_raise_level(
    struct arena *a, struct cl_ddl *d, uint32_t level, struct str mock_secret)
{
	const struct cl_catalog *c = cl_ddl_outcome(d);
	struct cl_object o = *cl_find(c, CL_CLUSTER, 0);
	struct conversion x = {
	    .arena = a, .ddl = d, .from = ex_converted_level(c), .to = level};
	bool changed = o.u.cluster.level != level, complete;
	size_t before;

	cl_ddl_in_turn(d); /* no object appears behind the steps */
	cl_ddl_create_templates(d, c, level);
	o.u.cluster.level = level;
	if (level >= CL_FEATURE_MOCK_SECRET && !o.u.cluster.mock_secret.len)
		o.u.cluster.mock_secret = arena_str(a, mock_secret);
	cl_ddl_replace(d, &o);
	if (changed && level >= CL_FEATURE_KEPT_COMPATIBILITY)
		keep_cluster_level(&x, &o);
	before = cl_ddl_bytes(d);
	/* An open transaction may still publish objects of the former level. */
	complete = run_steps(&x) && !cl_kind_count(c, CL_PENDING);
	changed |= cl_ddl_bytes(d) != before;
	if (level < CL_FEATURE_CONVERSION || x.from == level)
		return changed;
	o.u.cluster.converting_from = complete ? 0 : x.from;
	cl_ddl_replace(d, &o);
	return changed || complete;
}

bool
ex_convert_copies(
    struct arena *a, struct cl_ddl *d, uint32_t from, const struct map *ids)
{
	struct conversion x = {.arena = a,
	    .ddl = d,
	    .only = ids,
	    .from = from,
	    .to = cl_ddl_find(d, CL_CLUSTER, 0)->u.cluster.level};
	size_t before = cl_ddl_bytes(d);

	(void)run_steps(&x);
	return cl_ddl_bytes(d) != before;
}

struct cl_catalog *
ex_convert_temporary(struct arena *a, const struct cl_catalog *temp,
    const struct cl_catalog *all)
{
	const struct ex_reach *reach = ex_reach_new(a, all);
	const struct cl_object *old,
	    **tables = NEW_N(
		a, const struct cl_object *, cl_kind_count(temp, CL_TABLE) + 1);
	size_t n = 0;

	for (size_t at = 0; (old = cl_each(temp, CL_TABLE, &at));) {
		struct cl_object *o = arena_dup(a, old, sizeof *o);
		struct cl_table *t = &o->u.table;
		struct cl_check *checks;

		tables[n++] = o;
		t->outdated = ex_reach_results(reach, o->id);
		if (!(t->outdated & CL_RESULT_CHECKS) || !t->n_checks)
			continue;
		t->checks = checks =
		    arena_dup(a, t->checks, t->n_checks * sizeof *checks);
		for (uint32_t i = 0; i < t->n_checks; i++)
			checks[i].validated = false;
	}
	return cl_catalog_apply(temp, 0, tables, n);
}
