#include "sql/bind/bind_xml.h"

#include "expr/domain.h"
#include "expr/xml/xml.h"
#include "sql/bind/breathe.h"
#include "sql/bind/user_cast.h"
#include "sql/bind/user_type.h"
#include "sql/routine/call.h"

static const struct {
	const char *name;
	uint32_t func;
} constructs[] = {
    [SQL_XML_CONCAT] = {"XMLCONCAT", EX_FN_XML_CONCAT},
    [SQL_XML_ELEMENT] = {"XMLELEMENT", EX_FN_XML_ELEMENT},
    [SQL_XML_FOREST] = {"XMLFOREST", EX_FN_XML_FOREST},
    [SQL_XML_PARSE] = {"XMLPARSE", EX_FN_XML_PARSE},
    [SQL_XML_PI] = {"XMLPI", EX_FN_XML_PI},
    [SQL_XML_ROOT] = {"XMLROOT", EX_FN_XML_ROOT},
    [SQL_XML_SERIALIZE] = {"XMLSERIALIZE", EX_FN_XML_SERIALIZE},
    [SQL_XML_IS_DOCUMENT] = {"IS DOCUMENT", EX_FN_XML_IS_DOCUMENT},
    [SQL_XML_TABLE] = {"XMLTABLE", EX_FN_XML_TABLE},
};

static struct expr *
text_constant(struct sql_bind *b, const char *text)
{
	return ex_const(b->arena, val_str(EX_TEXT, str_c(text)));
}

static struct sql_declared
type_of(const struct sql_bind *b, const struct expr *e)
{
	return e->domain ? sql_type_declared(b->env->catalog, e->domain)
			 : (struct sql_declared){
			       .type = e->type, .typmod = e->typmod};
}

static struct err *
assign(struct sql_bind *b, struct expr **e, struct sql_declared to)
{
	TRY(sql_coerce(b, *e, to.type, to.typmod, EX_ASSIGNMENT, e));
	if (to.domain)
		*e = ex_domain_cast(b->arena, *e, to.domain);
	return NULL;
}

static struct err *
coerce_operands(
    struct sql_bind *b, const struct sql_expr *e, struct expr **args)
{
	struct arena *a = b->arena;

	for (const struct sql_xml_piece *p = sql_xml_syntax(a, e); p;
	     p = p->next) {
		struct sql_declared to = {
		    .type = p->role == SQL_XML_AS_XML ? EX_XML : EX_TEXT,
		    .typmod = -1};
		uint32_t from = args[p->arg]->type;

		if (p->role <= SQL_XML_AS_ANY)
			continue;
		TRY(sql_bind_breathe(b, p->arg));
		if (p->role == SQL_XML_AS_DEFAULT)
			to = type_of(b, args[p->arg - 1]);
		if (from != EX_UNKNOWN &&
		    !sql_can_cast(b->env, from, to.type, EX_ASSIGNMENT))
			return err_at(
			    ERR(a, ERRCODE_DATATYPE_MISMATCH,
				"argument of %s must be type %s, not type %s",
				constructs[sql_xml_kind(e)].name,
				ex_type_format(a, to.type, -1),
				ex_type_format(a, from, -1)),
			    sql_leftmost(args[p->arg]));
		TRY(assign(b, &args[p->arg], to));
	}
	return NULL;
}

/* Adds the name to the set; true if it was there. */
static bool
repeats(struct map *seen, const char *name)
{
	bool found = map_get(seen, str_c(name));

	map_put(seen, str_c(name), seen);
	return found;
}

/* ---- XMLELEMENT and XMLFOREST ---- */

static bool
mapping_reads_settings(uint32_t type)
{
	const struct ex_func *cast;

	type = ex_type_elem(type) ? ex_type_elem(type) : type;
	return type != EX_DATE && type != EX_TIMESTAMP &&
	       ex_find_cast(type, EX_TEXT, EX_EXPLICIT, &cast) && cast &&
	       cast->volatility != EX_IMMUTABLE;
}

static struct err *
map_value(
    struct sql_bind *b, struct expr *value, bool escape, struct expr **out)
{
	struct expr *args[] = {NULL, ex_const(b->arena, val_bool(escape))};

	TRY(sql_settle_text(b, value, &args[0]));
	return sql_make_call(b,
	    ex_func(mapping_reads_settings(args[0]->type)
			? EX_FN_XML_VALUE_STABLE
			: EX_FN_XML_VALUE),
	    args, 2, value->position, out);
}

static struct err *
bind_elements(struct sql_bind *b, const struct sql_expr *e, struct expr **given,
    struct expr **out)
{
	struct arena *a = b->arena;
	bool forest = sql_xml_kind(e) == SQL_XML_FOREST;
	struct expr **args = NEW_N(a, struct expr *, 2 * (size_t)e->n_args);
	struct map *seen = map_new(a);
	uint32_t n = forest ? 0 : 2, n_labels = 0;

	for (uint32_t i = forest ? 0 : 1; i < e->n_args; i++) {
		const char *name = e->u.call->arg_names[i];

		TRY(sql_bind_breathe(b, i));
		if (name) {
			name = ex_xml_name(a,
			    *name ? name : sql_figure_colname(e->args[i]),
			    !*name);
			args[n++] = text_constant(b, name);
			n_labels++;
		}
		if (name && !forest && repeats(seen, name))
			return err_at(ERR(a, ERRCODE_SYNTAX_ERROR,
					  "XML attribute name \"%s\" appears "
					  "more than once",
					  name),
			    e->u.call->arg_positions[i]);
		TRY(map_value(b, given[i], forest || !name, &args[n++]));
	}
	if (!forest) {
		args[0] = ex_const(a, val_int(EX_INT4, n_labels));
		args[1] =
		    text_constant(b, ex_xml_name(a, e->args[0]->u.text, false));
	}
	return sql_make_call(b, ex_func(constructs[sql_xml_kind(e)].func), args,
	    n, e->position, out);
}

/* ---- XMLTABLE ---- */

static struct err *
check_table(struct arena *a, const struct sql_expr *e)
{
	struct map *prefixes = map_new(a), *columns = map_new(a);
	unsigned n_ordinals = 0;

	for (uint32_t i = 0; i < e->n_args; i++) {
		const char *name = e->u.call->arg_names[i];
		bool column = i >= sql_xml_first_column(e);
		int position = e->u.call->arg_positions[i];

		if (!name)
			continue;
		if (column && e->args[i]->u.integer & SQL_XML_ORDINALITY &&
		    n_ordinals++)
			return err_at(
			    ERR(a, ERRCODE_SYNTAX_ERROR,
				"only one FOR ORDINALITY column is allowed"),
			    position);
		if (repeats(column ? columns : prefixes, name))
			return err_at(
			    ERR(a, ERRCODE_SYNTAX_ERROR,
				"%s name \"%s\" is not unique",
				column ? "column" : "namespace", name),
			    position);
	}
	return NULL;
}

static struct err *
bind_table(struct sql_bind *b, const struct sql_expr *e, struct expr **given,
    struct expr **out)
{
	struct arena *a = b->arena;
	uint32_t first = sql_xml_first_column(e), n = 0;
	uint32_t width = (e->n_args - first) / SQL_XML_PER_COLUMN;
	struct ex_field *fields = NEW_N(a, struct ex_field, width);
	struct ex_shape shape = {width, fields, NULL};
	struct ex_xml_table *t = NEW(a, struct ex_xml_table);
	struct expr **args = NEW_N(a, struct expr *, e->n_args);

	TRY(sql_check_targets(b, width));
	TRY(check_table(a, e));
	*t = (struct ex_xml_table){ex_xml_table_func,
	    e->u.call->arg_names + SQL_XML_NAMESPACES,
	    first - SQL_XML_NAMESPACES,
	    NEW_N(a, struct ex_xml_table_column, width)};
	args[n++] = given[SQL_XML_DOCUMENT];
	args[n++] = given[SQL_XML_ROW_PATH];
	for (uint32_t i = SQL_XML_NAMESPACES; i < first; i++)
		args[n++] = given[i];
	for (uint32_t i = 0; i < width; i++) {
		uint32_t at = first + i * SQL_XML_PER_COLUMN;
		int64_t flags = e->args[at + SQL_XML_FLAGS]->u.integer;
		struct sql_declared d = type_of(b, given[at + SQL_XML_TYPE]);

		fields[i] = (struct ex_field){
		    e->u.call->arg_names[at], d.type, d.typmod};
		t->columns[i] = (struct ex_xml_table_column){d.domain,
		    flags & SQL_XML_ORDINALITY, flags & SQL_XML_NOT_NULL};
		args[n++] = flags & SQL_XML_HAS_PATH
				? given[at + SQL_XML_PATH]
				: text_constant(b, fields[i].name);
		args[n++] = flags & SQL_XML_HAS_DEFAULT
				? given[at + SQL_XML_DEFAULT]
				: ex_const(a, val_null(d.type));
		b->calls_routines |= sql_type_calls_routines(
		    b->env->catalog, d.domain ? d.domain : d.type);
	}
	*out = ex_call(a, &t->func, args, n);
	(*out)->shape = arena_dup(a, &shape, sizeof shape);
	(*out)->position = e->position;
	return NULL;
}

uint32_t
sql_xml_column_domain(const struct expr *call, uint32_t i)
{
	const struct ex_xml_table *t = (const void *)call->u.func;

	return call->node == EX_CALL &&
		       call->u.func->set == ex_xml_table_func.set
		   ? t->columns[i].domain
		   : 0;
}

/* ---- the others ---- */

static struct err *
bind_target(struct sql_bind *b, const char *name, struct expr **out)
{
	if (str_ieq(str_c(name), STR("xml")))
		return err_detail(ERR(b->arena, ERRCODE_SYNTAX_ERROR,
				      "invalid XML processing instruction"),
		    "XML processing instruction target name cannot be \"%s\".",
		    name);
	*out = text_constant(b, ex_xml_name(b->arena, name, false));
	return NULL;
}

static struct err *
cast_serialized(struct sql_bind *b, struct expr **e, struct sql_declared to)
{
	if (!sql_can_cast(b->env, EX_TEXT, to.type, EX_IMPLICIT))
		return err_at(ERR(b->arena, ERRCODE_CANNOT_COERCE,
				  "cannot cast XMLSERIALIZE result to %s",
				  ex_type_format(b->arena, to.type, -1)),
		    (*e)->position);
	return assign(b, e, to);
}

struct err *
sql_bind_xml(struct sql_bind *b, const struct sql_expr *e, struct expr **args,
    struct expr **out)
{
	enum sql_xml_kind kind = sql_xml_kind(e);
	const struct ex_func *f = ex_func(constructs[kind].func);

	TRY(coerce_operands(b, e, args));
	switch (kind) {
	case SQL_XML_ELEMENT:
	case SQL_XML_FOREST:
		return bind_elements(b, e, args, out);
	case SQL_XML_TABLE:
		return bind_table(b, e, args, out);
	case SQL_XML_PARSE:
		/* White space is always preserved, as in PostgreSQL. */
		return sql_make_call(b, f, args, 2, e->position, out);
	case SQL_XML_SERIALIZE:
		if (e->args[3]->u.boolean)
			f = ex_func(EX_FN_XML_INDENT);
		TRY(sql_make_call(b, f, args, 2, e->position, out));
		return cast_serialized(b, out, type_of(b, args[2]));
	case SQL_XML_PI:
		TRY(bind_target(b, e->args[0]->u.text, &args[0]));
		break;
	default:
		break;
	}
	return sql_make_call(b, f, args, e->n_args, e->position, out);
}
