/* The options and SET clauses of CREATE and ALTER FUNCTION. */
#include <stdlib.h>

#include "cluster/options.h"
#include "gateway/commands/command.h"
#include "gateway/commands/routine/routine.h"
#include "gateway/settings/settings_info.h"

static struct err *
read_estimate(struct gw_portal *p, const struct sql_option *o, const char *word,
    struct str *out)
{
	double value =
	    o->kind == SQL_OPT_INT ? (double)o->integer : strtod(o->text, NULL);

	if (value <= 0)
		return ERR(p->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "%s must be positive", word);
	*out = str_c(arena_printf(p->arena, "%g", value));
	return NULL;
}

static struct err *
read_parallel(struct gw_portal *p, const char *word, struct cl_routine *f)
{
	f->parallel = strcmp(word, "unsafe") == 0 ? 0 : (uint32_t)word[0];
	if (!f->parallel || strcmp(word, "safe") == 0 ||
	    strcmp(word, "restricted") == 0)
		return NULL;
	return ERR(p->arena, ERRCODE_SYNTAX_ERROR,
	    "parameter \"parallel\" must be SAFE, RESTRICTED, or UNSAFE");
}

static struct err *
read_option(
    struct gw_portal *p, const struct sql_option *o, struct cl_routine *f)
{
	if (strcmp(o->name, "security") == 0) {
		f->security_definer = o->integer;
		return NULL;
	}
	if (f->form == CL_PROCEDURE)
		return err_at(ERR(p->arena, ERRCODE_INVALID_FUNCTION_DEFINITION,
				  "invalid attribute in procedure definition"),
		    o->position);
	if (strcmp(o->name, "parallel") == 0)
		return read_parallel(p, o->text, f);
	if (strcmp(o->name, "cost") == 0)
		return read_estimate(p, o, "COST", &f->cost);
	if (strcmp(o->name, "rows") == 0)
		return read_estimate(p, o, "ROWS", &f->rows);
	if (strcmp(o->name, "strict") == 0)
		f->strict = o->integer;
	else if (strcmp(o->name, "volatility") == 0)
		f->volatility = (enum cl_volatility)o->text[0];
	else if (strcmp(o->name, "leakproof") != 0)
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "user-defined window functions are not supported");
	else if ((f->leakproof = o->integer) &&
		 !gw_session_info(p->session).superuser)
		return ERR(p->arena, ERRCODE_INSUFFICIENT_PRIVILEGE,
		    "only superuser can define a leakproof function");
	return NULL;
}

static struct err *
read_set(struct gw_portal *p, const struct sql_set *set, struct cl_routine *f)
{
	struct gw_session *s = p->session;
	const char *name = set->name, *value = NULL;
	struct err *e;

	if (set->kind == SQL_SET_RESET_ALL) {
		f->settings = STR_NONE;
		return NULL;
	}
	if (set->kind > SQL_SET_RESET_ALL)
		return ERR(p->arena, ERRCODE_FEATURE_NOT_SUPPORTED,
		    "this form of SET cannot be attached to a function");
	if (set->kind == SQL_SET_VALUE)
		TRY(gw_setting_text(p->arena, name, &set->args, &value));
	if (set->kind == SQL_SET_CURRENT)
		TRY(gw_util_current_value(s, p->arena, name, &value));
	e = gw_setting_validate(gw_session_settings(s), p->arena, name, value);
	if (e)
		return gw_session_excuse(s, p->arena, name, e);
	if (gw_setting_name(gw_session_settings(s), name))
		name = gw_setting_name(gw_session_settings(s), name);
	f->settings =
	    value ? cl_options_set(
			p->arena, f->settings, str_c(name), str_c(value))
		  : cl_options_reset(p->arena, f->settings, str_c(name));
	return NULL;
}

struct err *
gw_routine_read_options(
    struct gw_portal *p, const struct sql_routine *tree, struct cl_routine *f)
{
	for (uint32_t i = 0; i < tree->options.n; i++)
		TRY(read_option(p, &tree->options.items[i], f));
	for (uint32_t i = 0; i < tree->n_sets; i++)
		TRY(read_set(p, &tree->sets[i], f));
	if (f->rows.len && !f->returns_set)
		return ERR(p->arena, ERRCODE_INVALID_PARAMETER_VALUE,
		    "ROWS is not applicable when function does not return a "
		    "set");
	return NULL;
}
