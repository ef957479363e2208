#include "sql/define/bind_opclass.h"

#include <math.h>

#include "cluster/options.h"
#include "sql/bind/extension.h"
#include "sql/bind/stored.h"
#include "sql/bind/system.h"

#define SIGLEN_MAX 2024

struct err *
sql_check_number_option(
    struct arena *a, const struct sql_number_option *o, const char *text)
{
	int decimals = o->real ? 6 : 0;
	struct val v;
	double n;

	if (ex_in(a, &ex_env_default, EX_FLOAT8, -1, str_c(text), &v) ||
	    !(fabs(v.u.d) <= (o->real ? HUGE_VAL : INT32_MAX)))
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "invalid value for %s option \"%s\": %s",
		    o->real ? "floating point" : "integer", o->name, text);
	n = o->real ? v.u.d : rint(v.u.d);
	if (n < o->min || n > o->max)
		return err_detail(
		    ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			"value %s out of bounds for option \"%s\"", text,
			o->name),
		    "Valid values are between \"%.*f\" and \"%.*f\".", decimals,
		    o->min, decimals, o->max);
	if (o->step && (int)n % o->step)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "%s value must be a multiple of %d", o->name, o->step);
	return NULL;
}

/* Returns the number of options that the class has. */
static uint32_t
options_of(const struct sql_opclass *c, struct sql_number_option out[2])
{
	uint32_t n = 0;

	if (c->siglen)
		out[n++] = (struct sql_number_option){
		    "siglen", c->siglen, SIGLEN_MAX, .step = c->siglen};
	else if (strstr(c->name, "_minmax_multi_"))
		out[n++] = (struct sql_number_option){
		    "values_per_range", 8, .max = 256};
	else if (strstr(c->name, "_bloom_")) {
		out[n++] = (struct sql_number_option){
		    "n_distinct_per_range", -1, INT32_MAX, .real = true};
		out[n++] = (struct sql_number_option){
		    "false_positive_rate", 0.0001, 0.25, .real = true};
	}
	return n;
}

static struct err *
bind_options(struct arena *a, const struct sql_opclass *c, const char *schema,
    const struct sql_options *options, struct str *list)
{
	struct sql_number_option known[2];
	uint32_t n = options_of(c, known);

	if (!n)
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "operator class %s%s%s has no options",
		    schema ? schema : "", schema ? "." : "", c->name);
	for (uint32_t i = 0; i < options->n; i++) {
		const struct sql_option *o = &options->items[i];
		const char *text = "true";
		uint32_t k = 0;

		while (k < n && strcmp(known[k].name, o->name) != 0)
			k++;
		if (k == n || o->space)
			return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			    "unrecognized parameter %s\"%s\"",
			    o->space ? "namespace " : "",
			    o->space ? o->space : o->name);
		if (sql_option_find(options, o->name) != o)
			return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
			    "parameter \"%s\" specified more than once",
			    o->name);
		if (o->kind != SQL_OPT_NONE)
			TRY(sql_option_text(a, o, &text));
		TRY(sql_check_number_option(a, &known[k], text));
		*list = cl_options_set(a, *list, str_c(o->name), str_c(text));
	}
	return NULL;
}

bool
sql_has_index_method(
    const struct sql_env *env, const struct sql_index_method *m)
{
	return m &&
	       (!m->extension || sql_extension_installed(env,
				     ex_extension_named(str_c(m->extension))));
}

struct err *
sql_bind_opclass(struct arena *a, const struct sql_env *env,
    const struct sql_index_method *m, const struct sql_index_elem *el,
    struct cl_index_column *out)
{
	const struct sql_name *name = el->opclass;
	const char *schema = name ? name->schema : NULL;
	const struct sql_opclass *c =
	    name ? sql_opclass_named(m, str_c(name->name), out->type)
		 : sql_default_opclass(m, out->type);
	/* A default or stored class is found outside the search path too. */
	bool by_path = name && (!env->stored || env->stored->recording);
	struct sql_name shown;

	if (schema &&
	    !sql_schema_id(env->catalog, env->database, str_c(schema)))
		return ERR(a, ERRCODE_INVALID_SCHEMA_NAME,
		    "schema \"%s\" does not exist", schema);
	if (!c || (c->extension &&
		      !(by_path ? sql_member_rank(env, c->extension, schema)
				: sql_member_schema(env, c->extension))))
		return sql_no_opclass(a, m, name, out->type);
	shown = (struct sql_name){.name = c->name,
	    .schema = sql_member_qualifier(a, env, c->extension)};
	TRY(sql_check_opclass(
	    a, m, name && !by_path ? &shown : name, out->type, &out->opclass));
	if (c->extension)
		TRY(sql_member_use(a, env, c->extension, schema));
	if (!el->opclass_options)
		return NULL;
	if (!cl_has_level(env->catalog, CL_FEATURE_GIST_INDEXES))
		return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "operator class options need feature level %u",
		    CL_FEATURE_GIST_INDEXES);
	out->opclass = str_c(c->name);
	return bind_options(
	    a, c, shown.schema, el->opclass_options, &out->opclass_options);
}
