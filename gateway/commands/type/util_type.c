/* CREATE TYPE, ALTER TYPE, and finding the type that DROP names. */
#include "expr/enum.h"
#include "expr/func.h"
#include "expr/text/collation.h"
#include "gateway/commands/create.h"
#include "gateway/commands/ddl_define.h"
#include "gateway/schema/ddl_object.h"
#include "gateway/worker/access.h"
#include "sql/bind/extension.h"
#include "sql/bind/locale.h"
#include "sql/bind/system.h"
#include "sql/bind/system_row.h"
#include "sql/bind/user_type.h"
#include "sql/parse/lex.h"
#include "sql/routine/signature.h"

#define LABEL_MAX 63 /* bytes */

/* ---- enums ---- */

static struct err *
check_label(struct arena *a, const char *label)
{
	if (strlen(label) <= LABEL_MAX)
		return NULL;
	return err_detail(
	    ERR(a, ERRCODE_INVALID_NAME, "invalid enum label \"%s\"", label),
	    "Labels must be %d bytes or less.", LABEL_MAX);
}

static struct err *
define_enum(
    struct arena *a, const struct sql_create_type *ct, struct cl_type *t)
{
	struct cl_label *labels = NEW_N(a, struct cl_label, ct->n_labels + 1);
	struct map *seen = map_new(a);

	for (uint32_t i = 0; i < ct->n_labels; i++) {
		TRY(check_label(a, ct->labels[i]));
		labels[i] = (struct cl_label){
		    str_c(ct->labels[i]), ex_enum_rank(a, i, ct->n_labels), 0};
		if (map_get(seen, labels[i].name))
			return ERR(a, ERRCODE_UNIQUE_VIOLATION,
			    "enum label \"%s\" specified more than once",
			    ct->labels[i]);
		map_put(seen, labels[i].name, seen);
	}
	t->form = CL_ENUM;
	t->labels = labels;
	t->n_labels = ct->n_labels;
	return NULL;
}

/* Its position; n_labels if there is none. */
static uint32_t
find_label(const struct cl_type *t, const char *name)
{
	uint32_t i = 0;

	while (i < t->n_labels && !str_eq(t->labels[i].name, str_c(name)))
		i++;
	return i;
}

static void
insert_label(struct arena *a, struct cl_type *t, uint32_t at, const char *name)
{
	struct cl_label *labels = NEW_N(a, struct cl_label, t->n_labels + 1);

	for (uint32_t i = 0; i < t->n_labels; i++)
		labels[i + (i >= at)] = t->labels[i];
	labels[at] = (struct cl_label){str_c(name),
	    ex_enum_rank_between(a, at ? t->labels[at - 1].rank : STR_NONE,
		at < t->n_labels ? t->labels[at].rank : STR_NONE),
	    t->n_labels + 1};
	t->labels = labels;
	t->n_labels++;
}

static struct err *
edit_enum(struct arena *a, struct cl_type *t, void *arg)
{
	const struct sql_alter_type *at = arg;
	uint32_t other = at->other ? find_label(t, at->other) : t->n_labels;
	bool taken = find_label(t, at->label) < t->n_labels;
	bool adding = at->action == SQL_TYPE_ADD_VALUE;
	struct cl_label *labels;

	if (at->other && other == t->n_labels && !(adding && taken))
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "\"%s\" is not an existing enum label", at->other);
	if (taken)
		return ERR(a, ERRCODE_DUPLICATE_OBJECT,
		    "enum label \"%s\" already exists", at->label);
	if (adding) {
		insert_label(a, t, other + (at->other && at->after), at->label);
		return NULL;
	}
	labels = arena_dup(a, t->labels, t->n_labels * sizeof *labels);
	labels[other].name = str_c(at->label);
	t->labels = labels;
	return NULL;
}

static struct err *
alter_enum(struct gw_portal *p, const struct sql_alter_type *stmt,
    const struct cl_object *o)
{
	struct sql_alter_type at = *stmt;
	const struct gw_type_change change = {
	    .id = o->id, .edit = edit_enum, .arg = &at};
	struct err *e;

	if (o->u.type.form != CL_ENUM)
		return ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
		    "%s is not an enum",
		    ex_type_format(p->arena, sql_type_oid(o), -1));
	TRY(check_label(p->arena, at.label));
	e = gw_ddl_alter_type(&p->stmt, p->arena, &change);
	if (!at.if_exists || !err_is(e, ERRCODE_DUPLICATE_OBJECT))
		return e;
	gw_util_notice(p, ERRCODE_DUPLICATE_OBJECT, "%s, skipping", e->message);
	return NULL;
}

/* ---- composite types ---- */

static struct err *
define_composite(
    struct gw_portal *p, const struct sql_create_type *ct, struct cl_type *t)
{
	struct cl_column *fields =
	    NEW_N(p->arena, struct cl_column, ct->n_fields + 1);

	if (ct->n_fields > CL_COLUMNS_MAX)
		return ERR(p->arena, ERRCODE_TOO_MANY_COLUMNS,
		    "tables can have at most %d columns", CL_COLUMNS_MAX);
	for (uint32_t i = 0; i < ct->n_fields; i++) {
		const struct sql_column_def *d = &ct->fields[i];
		struct err *e = gw_declare_column(p, d->type, &fields[i]);

		if (!e)
			e = gw_declare_collation(p, d->collation, &fields[i]);
		if (e)
			return gw_without_position(e);
		fields[i].id = i + 1;
		fields[i].name = str_c(d->name);
	}
	t->form = CL_COMPOSITE;
	t->fields = fields;
	t->n_fields = ct->n_fields;
	return gw_check_columns(p->arena, fields, ct->n_fields);
}

/* ---- ranges ---- */

/* "range" in the name becomes "multirange"; else that is appended. */
static struct str
multirange_name(struct arena *a, const char *name)
{
	const char *word = strstr(name, "range");
	char *made = word ? arena_printf(a, "%.*smulti%s", (int)(word - name),
				name, word)
			  : arena_printf(a, "%s_multirange", name);

	sql_name_cut(made);
	return str_c(made);
}

/* The built-in function of PostgreSQL with exactly these two argument types, or
 * NULL. */
static const struct ex_func *
builtin_function(
    struct arena *a, const struct sql_name *n, const uint32_t types[2])
{
	const struct ex_func *f;

	if ((n->schema && strcmp(n->schema, "pg_catalog") != 0) ||
	    ex_find_func(a, str_c(n->name), types, 2, &f))
		return NULL;
	return f->id < CL_ID_FIRST && f->args[0] == types[0] &&
		       f->args[1] == types[1]
		   ? f
		   : NULL;
}

static struct err *
find_subtype_diff(
    struct gw_portal *p, const struct sql_option *o, struct cl_type *t)
{
	struct arena *a = p->arena;
	uint32_t type = t->base.domain ? t->base.domain : t->base.type;
	const uint32_t types[2] = {type, type};
	const char *text, *dot, *shown = ex_type_format(a, type, -1);
	struct sql_name name = {0};
	const struct ex_func *f;
	uint32_t returns;
	bool immutable;

	if (!o || !cl_has_level(p->env.catalog, CL_FEATURE_OBJECT_DETAILS))
		return NULL;
	TRY(sql_option_text(a, o, &text));
	dot = strrchr(text, '.');
	name.name = dot ? dot + 1 : text;
	if (dot)
		name.schema = arena_cstr(a, str_of(text, (size_t)(dot - text)));
	shown = arena_printf(a, "%s(%s, %s)", text, shown, shown);
	f = builtin_function(a, &name, types);
	if (f && (name.schema ||
		     !sql_built_in_is_overridden(&p->env, f->id, false))) {
		t->subtype_diff = f->id;
		returns = f->ret;
		immutable = f->volatility == EX_IMMUTABLE;
	} else if (sql_routine_count(
		       &p->env, &name, types, 2, &t->subtype_diff)) {
		const struct cl_routine *r =
		    &cl_find(p->env.catalog, CL_ROUTINE, t->subtype_diff)
			 ->u.routine;

		if (name.schema)
			TRY(gw_may(
			    &p->stmt, a, CL_SCHEMA, r->schema, CL_USAGE));
		TRY(gw_may(&p->stmt, a, CL_ROUTINE, r->id, CL_EXECUTE));
		returns = r->returns;
		immutable = r->volatility == CL_IMMUTABLE;
	} else {
		return ERR(a, ERRCODE_UNDEFINED_FUNCTION,
		    "function %s does not exist", shown);
	}
	if (returns == EX_FLOAT8 && immutable)
		return NULL;
	return ERR(a, ERRCODE_INVALID_OBJECT_DEFINITION,
	    "range subtype diff function %s must %s", shown,
	    returns == EX_FLOAT8 ? "be immutable"
				 : "return type double precision");
}

/* The function is recorded and never called: gist indexes do not need it.
 * Earlier releases accept any name, so an invalid one is only a warning. */
static void
set_subtype_diff(
    struct gw_portal *p, const struct sql_option *o, struct cl_type *t)
{
	struct err *e = find_subtype_diff(p, o, t);

	if (!e)
		return;
	t->subtype_diff = 0;
	e->severity = ERR_WARNING;
	gw_session_notice(
	    p->session, err_detail(e, "SUBTYPE_DIFF is ignored."));
}

static struct err *
range_option(struct arena *a, const struct sql_option *o, struct str schema,
    struct cl_type *t)
{
	const char *text;

	TRY(sql_option_text(a, o, &text));
	/* pg_dump qualifies the multirange with the schema of the range. */
	if (strcmp(o->name, "multirange_type_name") == 0 &&
	    str_has_prefix(str_c(text), schema) && text[schema.len] == '.')
		text += schema.len + 1;
	if (strcmp(o->name, "multirange_type_name") == 0 &&
	    !strchr(text, '.')) {
		t->multirange = str_c(text);
		return NULL;
	}
	if (strcmp(o->name, "subtype") == 0 ||
	    strcmp(o->name, "subtype_diff") == 0 ||
	    (strcmp(o->name, "collation") == 0 &&
		(strcmp(text, "C") == 0 || strcmp(text, "POSIX") == 0)))
		return NULL;
	if (strcmp(o->name, "canonical") == 0 ||
	    strcmp(o->name, "collation") == 0 ||
	    strcmp(o->name, "subtype_opclass") == 0 ||
	    strcmp(o->name, "multirange_type_name") == 0)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "range types with %s = %s are not supported", o->name,
		    text);
	return ERR(a, ERRCODE_SYNTAX_ERROR,
	    "type attribute \"%s\" not recognized", o->name);
}

static struct err *
define_range(
    struct gw_portal *p, const struct sql_create_type *ct, struct cl_type *t)
{
	struct arena *a = p->arena;
	struct err *e;

	t->form = CL_RANGE;
	t->multirange = multirange_name(a, ct->name.name);
	for (uint32_t i = 0; i < ct->options.n; i++) {
		const struct sql_option *o = &ct->options.items[i];

		if (sql_option_find(&ct->options, o->name) != o)
			return err_at(ERR(a, ERRCODE_SYNTAX_ERROR,
					  "conflicting or redundant options"),
			    o->position);
		TRY(range_option(
		    a, o, sql_schema_name(p->env.catalog, t->schema), t));
	}
	if (!ct->base)
		return ERR(a, ERRCODE_SYNTAX_ERROR,
		    "type attribute \"subtype\" is required");
	TRY(gw_without_position(gw_declare_column(p, ct->base, &t->base)));
	t->base.typmod = -1;
	if (gw_check_column_type(a, "", t->base.type))
		return ERR(a, ERRCODE_DATATYPE_MISMATCH,
		    "range subtype cannot be %s",
		    ex_type_format(a, t->base.type, -1));
	if (ex_type_is_collatable(t->base.type) && t->base.type != EX_NAME &&
	    !sql_option_find(&ct->options, "collation") &&
	    cl_locale_order(sql_locale(&p->env)).len)
		return err_hint(ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
				    "range types with a language's collation "
				    "are not supported"),
		    "Add collation = \"C\".");
	if (t->base.type == EX_JSONB &&
	    cl_locale_order(sql_locale(&p->env)).len)
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "range types over jsonb are not supported under a "
		    "language's locale");
	/* Older gateways would not test the bounds. */
	if (t->base.domain)
		TRY(gw_need(p->stmt.worker, a, GW_NEED_DOMAIN_RANGE));
	if (str_eq(t->multirange, t->name))
		return ERR(a, ERRCODE_DUPLICATE_OBJECT,
		    "type \"%s\" already exists", ct->name.name);
	set_subtype_diff(p, sql_option_find(&ct->options, "subtype_diff"), t);
	e = sql_check_ordered(a, t->base.type);
	return e ? err_hint(e,
		       "You must specify an operator class for the range type "
		       "or define a default operator class for the subtype.")
		 : NULL;
}

/* ---- the statements ---- */

struct err *
gw_util_create_type(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_create_type *ct = p->st->stmt->u.create_type;
	struct cl_type t = {
	    .owner = gw_session_info(s).role, .name = str_c(ct->name.name)};

	TRY(gw_creation_schema(p, &ct->name, false, &t.schema));
	switch (ct->form) {
	case SQL_TYPE_ENUM:
		TRY(define_enum(p->arena, ct, &t));
		break;
	case SQL_TYPE_COMPOSITE:
		TRY(define_composite(p, ct, &t));
		break;
	case SQL_TYPE_RANGE:
		TRY(define_range(p, ct, &t));
		break;
	case SQL_TYPE_DOMAIN:
		TRY(gw_without_position(gw_define_domain(p, ct, &t)));
		break;
	}
	return gw_ddl_create_type(&p->stmt, p->arena, &t);
}

/* A built-in type, an array type, a multirange or the row type of a relation.
 */
static struct err *
not_own_type(struct gw_portal *p, uint32_t oid, const struct cl_object *o)
{
	struct arena *a = p->arena;
	const char *name = ex_type_format(a, oid, -1), *owner;

	if (p->st->stmt->kind != SQL_STMT_DROP)
		return ERR(a, ERRCODE_WRONG_OBJECT_TYPE,
		    "%s is not a type that can be altered", name);
	if (ex_extension_of_type(oid))
		o = sql_extension_installed(&p->env, ex_extension_of_type(oid));
	if (!o)
		return ERR(a, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
		    "cannot drop type %s because it is required by the "
		    "database system",
		    name);
	owner = arena_printf(a, "%s %s", cl_kind_name(o->kind),
	    sql_object_name(a, p->env.catalog, &p->env, o));
	return err_hint(
	    ERR(a, ERRCODE_DEPENDENT_OBJECTS_STILL_EXIST,
		"cannot drop type %s because %s requires it", name, owner),
	    "You can drop %s instead.", owner);
}

struct err *
gw_find_own_type(struct gw_portal *p, const struct sql_name *n, bool domain,
    const struct cl_object **out)
{
	const struct sql_typename name = {.name = *n};
	struct sql_declared found;
	uint32_t oid;

	*out = NULL;
	TRY(gw_without_position(
	    sql_type_find(p->arena, &p->env, &name, &found)));
	oid = found.domain ? found.domain : found.type;
	*out = sql_type_object(p->env.catalog, oid);
	if (domain && (!found.domain || oid & EX_USER_ARRAY))
		return p->st->stmt->kind == SQL_STMT_DROP
			   ? ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
				 "\"%s\" is not a domain", n->name)
			   : ERR(p->arena, ERRCODE_WRONG_OBJECT_TYPE,
				 "%s is not a domain",
				 ex_type_format(p->arena, oid, -1));
	if (sql_builtin_type_object(oid))
		*out = NULL;
	if (!*out || (*out)->kind != CL_TYPE || sql_type_oid(*out) != oid)
		return not_own_type(p, oid, *out);
	return gw_must_own(&p->stmt, p->arena, (*out)->u.type.owner, "type",
	    (*out)->u.type.name);
}

struct err *
gw_util_alter_type(struct gw_session *s, struct gw_portal *p)
{
	const struct sql_alter_type *at = p->st->stmt->u.alter_type;
	bool domain = at->action >= SQL_DOMAIN_DEFAULT;
	const struct cl_object *o;

	(void)s;
	TRY(gw_find_own_type(p, &at->name, domain, &o));
	return domain ? gw_without_position(gw_alter_domain(p, at, &o->u.type))
		      : alter_enum(p, at, o);
}

struct err *
gw_util_rename_type(struct gw_portal *p)
{
	const struct sql_rename *r = &p->st->stmt->u.rename;
	const struct cl_object *o;

	TRY(gw_find_own_type(p, &r->name, r->object == SQL_OBJ_DOMAIN, &o));
	return gw_ddl_rename(&p->stmt, p->arena, o, str_c(r->to));
}
