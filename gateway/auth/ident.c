#include "gateway/auth/ident.h"

#include "base/buf.h"
#include "expr/text/are.h"

static const char *
reference_in(struct str role)
{
	return role.len ? memmem(role.p, role.len, "\\1", 2) : NULL;
}

/* Whether \1 in the role stands for a part of the system name. The result is a
 * plain name: a client must not make a keyword or a pattern of it. */
static bool
substitutes(const struct gw_ident_entry *m)
{
	return gw_name_is_pattern(m->system) && reference_in(m->role.text) &&
	       !gw_name_is_pattern(m->role.text) &&
	       (m->role.quoted || m->role.text.p[0] != '+');
}

static const char *
check_patterns(struct arena *a, const struct gw_ident_entry *m)
{
	uint32_t groups = 0;
	const char *why = gw_name_error(a, m->system, &groups);

	if (!why)
		why = gw_name_error(a, m->role.text, NULL);
	if (why || groups || !substitutes(m))
		return why;
	return arena_printf(a,
	    "regular expression \"%.*s\" has no subexpressions as requested by "
	    "backreference in \"%.*s\"",
	    STR_FMT(str_skip(m->system, 1)), STR_FMT(m->role.text));
}

static const char *
parse_entry(struct arena *a, const struct gw_line *l, struct gw_ident_entry *m)
{
	if (l->error)
		return l->error;
	if (l->n != 3)
		return l->n < 3 ? "missing entry at end of line"
				: "extra entry at end of line";
	for (uint32_t i = 0; i < l->n; i++)
		if (l->fields[i].n > 1)
			return "multiple values in ident field";
	m->map = l->fields[0].tokens[0].text;
	m->system = l->fields[1].tokens[0].text;
	m->role = l->fields[2].tokens[0];
	return check_patterns(a, m);
}

void
gw_ident_parse(
    struct arena *a, const struct gw_lines *lines, struct gw_ident *out)
{
	*out = (struct gw_ident){
	    NEW_N(a, struct gw_ident_entry, lines->n), lines->n};
	for (uint32_t i = 0; i < lines->n; i++) {
		struct gw_ident_entry *m = &out->entries[i];

		m->line = lines->items[i].number;
		m->error = parse_entry(a, &lines->items[i], m);
	}
}

/* The entry's role name, with \1 replaced by that group of `system`. */
static struct str
expand(struct arena *a, struct str role, struct str system,
    const struct ex_span *match)
{
	const char *reference = reference_in(role);
	size_t before;
	struct buf b;

	ASSERT(reference);
	if (match[1].from == SIZE_MAX)
		return STR_NONE;
	before = (size_t)(reference - role.p);
	buf_init(&b, a);
	buf_put(&b, role.p, before);
	buf_put(&b, system.p + match[1].from, match[1].to - match[1].from);
	buf_str(&b, str_skip(role, before + 2));
	return buf_view(&b);
}

static bool
entry_allows(const struct gw_ident_entry *m, struct arena *a, struct str system,
    const struct gw_auth_user *user)
{
	struct ex_ctx ctx = {.arena = a, .env = &ex_env_default};
	const struct ex_span *match = NULL;
	struct ex_are *re;
	bool allowed;

	if (!gw_name_is_pattern(m->system))
		return str_eq(m->system, system) &&
		       gw_user_match(a, &m->role, user) == GW_MATCHES;
	if (!str_utf8(system, NULL) ||
	    ex_are_open(&ctx, str_skip(m->system, 1), 0, system, &re))
		return false;
	allowed =
	    !ex_are_find(re, 0, true, &match) && match &&
	    (!substitutes(m) ||
		str_eq(expand(a, m->role.text, system, match), user->name));
	ex_are_close(re);
	return allowed && (substitutes(m) ||
			      gw_user_match(a, &m->role, user) == GW_MATCHES);
}

bool
gw_ident_allows(const struct gw_ident *ident, struct arena *a, struct str map,
    struct str system, const struct gw_auth_user *user)
{
	if (!system.len || !user->name.len)
		return false;
	if (!map.len)
		return str_eq(system, user->name);
	for (uint32_t i = 0; i < ident->n; i++) {
		const struct gw_ident_entry *m = &ident->entries[i];

		ASSERT(!m->error);
		if (str_eq(m->map, map) && entry_allows(m, a, system, user))
			return true;
	}
	return false;
}
