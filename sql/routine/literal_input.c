#include "sql/routine/literal_input.h"

#include "base/guard.h"
#include "expr/level.h"
#include "expr/user_type.h"
#include "expr/xml/xml.h"
#include "sql/bind/stored.h"
#include "sql/routine/resolve.h"
#include "upgrade/catalog/compat.h"

/* The session's hook for user types, and the one that stands in for it. */
struct substitution {
	const struct ex_user_types *session;
	struct ex_user_types hook;
	struct guard_frame *guard;
};

static struct err *
accept_ev(void *arg, struct arena *a, uint32_t domain, struct val v)
{
	(void)arg;
	(void)a;
	(void)domain;
	(void)v;
	return NULL;
}

static struct err *
refuse_ev(void *arg, struct arena *a, uint32_t domain, struct val v)
{
	(void)arg;
	(void)domain;
	(void)v;
	return ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
	    "cannot inline a literal that contains a domain");
}

static void
begin(struct substitution *s, const struct sql_env *env, uint32_t type)
{
	bool stored = env->stored && !env->stored->recording;
	bool inlined = env->body && env->body->budget;
	/* A stored literal stays valid if its type gains a constraint or field.
	 */
	bool unchecked =
	    stored ? ex_type_kind(type) != EX_KIND_BUILTIN
		   : inlined && sql_type_calls_routines(env->catalog, type);
	/* A stored literal means the same at every compatibility level. */
	bool lowered = stored && !ex_values_have(EX_FORMER_VALUES + 1);

	s->session = unchecked || lowered ? ex_user_types() : NULL;
	if (!s->session)
		return;
	s->hook = *s->session;
	if (lowered)
		s->hook.value_level = NULL;
	if (unchecked)
		s->hook.check_domain = stored ? accept_ev : refuse_ev;
	/* No guard may unwind past the hook, which is on the stack. */
	s->guard = guard_suspend();
	ex_user_types_use(&s->hook);
}

static struct err *
end(struct substitution *s, struct err *e)
{
	if (s->session) {
		ex_user_types_use(s->session);
		guard_resume(s->guard);
	}
	return e;
}

static bool
former_rules_ev(const void *arg)
{
	const struct sql_bind *b = arg;

	return !sql_has_exact_types(b->arena, b->env);
}

/* A stored literal stays valid whatever xmloption is now. The fields of a row
 * follow the rules of the text that contains it, and not the caller's. */
static const struct ex_env *
settings_for(const struct sql_bind *b, uint32_t type)
{
	const struct sql_env *env = b->env;
	struct ex_env *own;

	if (ex_is_xml_type(type) && env->stored && !env->stored->recording)
		return &ex_env_default;
	if ((!env->stored && !env->body) ||
	    ex_type_kind(type) == EX_KIND_BUILTIN)
		return env->ex;
	own = arena_dup(b->arena, env->ex, sizeof *own);
	own->former_rules = former_rules_ev;
	own->rules_arg = b;
	return own;
}

struct err *
sql_literal_coerce(const struct sql_bind *b, struct expr *e, uint32_t type,
    int32_t typmod, enum ex_coercion c, struct expr **out)
{
	struct substitution s = {0};

	begin(&s, b->env, type);
	return end(&s, ex_coerce(b->arena, settings_for(b, type), e, type,
			   typmod, c, out));
}

struct err *
sql_literal_read(const struct sql_bind *b, uint32_t type, int32_t typmod,
    struct str text, struct val *out)
{
	struct substitution s = {0};

	begin(&s, b->env, type);
	return end(&s,
	    ex_in(b->arena, settings_for(b, type), type, typmod, text, out));
}
