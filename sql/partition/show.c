#include "sql/partition/show.h"
#include "expr/numeric/currency.h"

static void
put_value(struct buf *b, const struct sql_env *env, struct val v)
{
	struct buf text;
	const char *s;

	if (v.null || v.type == EX_BOOL) {
		buf_str(b, str_c(v.null ? "NULL" : v.u.b ? "true" : "false"));
		return;
	}
	buf_init(&text, b->arena);
	ex_out_literal(&text, env->ex, v);
	s = buf_cstr(&text);
	if (s[0] != '-' &&
	    (v.type == EX_INT4 || (v.type == EX_NUMERIC && strchr(s, '.')))) {
		buf_str(b, str_c(s));
		return;
	}
	buf_u8(b, '\'');
	for (; *s; s++) {
		if (*s == '\'')
			buf_u8(b, '\'');
		buf_u8(b, (uint8_t)*s);
	}
	buf_u8(b, '\'');
}

const char *
sql_part_datums_text(struct arena *a, const struct sql_env *env,
    const struct sql_part_datum *d, uint32_t n)
{
	struct buf b;

	buf_init(&b, a);
	for (uint32_t i = 0; i < n; i++) {
		buf_str(&b, i ? STR(", ") : STR("("));
		if (d[i].infinite)
			buf_str(&b, d[i].infinite < 0 ? STR("MINVALUE")
						      : STR("MAXVALUE"));
		else
			put_value(&b, env, d[i].value);
	}
	buf_u8(&b, ')');
	return buf_cstr(&b);
}

const char *
sql_part_bound_text(
    struct arena *a, const struct sql_env *env, const struct sql_part_bound *b)
{
	if (!b->strategy)
		return "DEFAULT";
	if (b->strategy == 'h')
		return arena_printf(a,
		    "FOR VALUES WITH (modulus %u, remainder %u)", b->modulus,
		    b->remainder);
	if (b->strategy == 'l')
		return arena_printf(a, "FOR VALUES IN %s",
		    sql_part_datums_text(a, env, b->from, b->n));
	return arena_printf(a, "FOR VALUES FROM %s TO %s",
	    sql_part_datums_text(a, env, b->from, b->n),
	    sql_part_datums_text(a, env, b->to, b->n));
}
