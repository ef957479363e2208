#include "gateway/auth/names.h"

#include "cluster/msg.h"
#include "expr/text/are.h"

bool
gw_name_is_pattern(struct str text)
{
	return str_has_prefix(text, STR("/"));
}

const char *
gw_name_error(struct arena *a, struct str text, uint32_t *groups)
{
	struct ex_ctx ctx = {.arena = a, .env = &ex_env_default};
	struct ex_are *re;
	struct err *e;

	if (!gw_name_is_pattern(text))
		return NULL;
	e = ex_are_open(&ctx, str_skip(text, 1), 0, STR(""), &re);
	if (e)
		return arena_printf(
		    a, "%s in \"%.*s\"", e->message, STR_FMT(text));
	if (groups)
		*groups = ex_are_groups(re);
	ex_are_close(re);
	return NULL;
}

enum gw_match
gw_name_match(struct arena *a, const struct gw_token *t, struct str name)
{
	struct ex_ctx ctx = {.arena = a, .env = &ex_env_default};
	bool found;

	/* The limit bounds the work that a client causes before its login. No
	 * role or database has a longer name. */
	if (!gw_name_is_pattern(t->text))
		found = gw_token_is(t, "all") || str_eq(t->text, name);
	else if (name.len > CL_NAME_MAX || !str_utf8(name, NULL) ||
		 ex_are_test(&ctx, str_skip(t->text, 1), 0, name, &found))
		return GW_UNDECIDED;
	return found ? GW_MATCHES : GW_DIFFERS;
}

enum gw_match
gw_user_match(
    struct arena *a, const struct gw_token *t, const struct gw_auth_user *user)
{
	if (t->quoted || !str_has_prefix(t->text, STR("+")))
		return gw_name_match(a, t, user->name);
	return user->in_role(user->arg, str_skip(t->text, 1)) ? GW_MATCHES
							      : GW_DIFFERS;
}
