#include "gateway/replication/output.h"

struct err *
gw_plugin_find(struct arena *a, struct str name, const struct gw_plugin **out)
{
	static const struct gw_plugin *const plugins[] = {
	    &gw_pgoutput, &gw_test_decoding, &gw_wal2json, NULL};

	for (size_t i = 0; (*out = plugins[i]) != NULL; i++)
		if (str_eq(name, str_c((*out)->name)))
			return NULL;
	return err_hint(
	    ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		"output plugin \"%.*s\" is not supported", STR_FMT(name)),
	    "Use pgoutput, test_decoding or wal2json.");
}

struct err *
gw_option_bool(struct arena *a, const struct wire_param_pair *option, bool *out)
{
	struct val v = val_bool(true);

	if (option->value.p &&
	    ex_in(a, &ex_env_default, EX_BOOL, -1, option->value, &v))
		return ERR(a, ERRCODE_INVALID_PARAMETER_VALUE,
		    "could not parse value \"%.*s\" for parameter \"%.*s\"",
		    STR_FMT(option->value), STR_FMT(option->name));
	*out = v.u.b;
	return NULL;
}
