#include "expr/pushdown/trust.h"

#include "base/guard.h"
#include "expr/func_define.h"

/* The simple functions. A new area is complex until it is listed here. */
static const struct {
	const struct ex_funcs *area;
	/* Parts of names, with spaces between them. */
	const char *only, *except;
	const char *extension; /* in place of an area */
} simple[] = {
    {.area = &ex_funcs_float},
    {&ex_funcs_numeric, .except = "pow exp ln log sqrt factorial gcd lcm"},
    {.area = &ex_funcs_text},
    {&ex_funcs_match, .only = "like", .except = "regexp"},
    {.area = &ex_funcs_datetime},
    {.area = &ex_funcs_extract},
    {.area = &ex_funcs_bucket},
    {.area = &ex_funcs_period},
    {.area = &ex_funcs_timetz},
    {&ex_funcs_zoned, .except = "to_char"},
    {&ex_funcs_json, .except = "json_ pretty"},
    {.area = &ex_funcs_enum},
    {.area = &ex_funcs_order_key},
    {.area = &ex_funcs_equality},
    {&ex_funcs_array, .only = "ndims cardinality lower upper length"},
    {&ex_funcs_array_search, .except = "remove replace positions"},
    {&ex_funcs_subscript, .only = "skaidb_element"},
    {&ex_funcs_record, .only = "record skaidb_field _null"},
    {&ex_funcs_range, .except = "union intersect minus merge"},
    {&ex_funcs_range_make, .except = "multirange"},
    {&ex_funcs_inet, .only = "network family masklen"},
    {&ex_funcs_bytea, .except = "code md5 sha"},
    {&ex_funcs_ordering, .except = "send"},
    {.area = &ex_funcs_bits},
    {.area = &ex_funcs_macaddr},
    {.area = &ex_funcs_misc},
    {.area = &ex_funcs_money},
    {.area = &ex_funcs_uuid},
    {.area = &ex_funcs_lsn},
    {.area = &ex_funcs_tid},
    {.area = &ex_funcs_xid8},
    {.area = &ex_funcs_table_sample},
    {.area = &ex_funcs_former},
    {.area = &ex_funcs_shape_relate},
    {.extension = "vector.",
	.only = "distance product norm dims quantize _to_ add sub mul _eq _ne"},
    {.extension = "citext", .except = "regex replace split"},
    {.extension = "postgis.",
	.only = "intersects contain within cover touches crosses over disjoint "
		"equals _same _left _right _above _below distance _eq _lt _le "
		"_gt _ge "
		"st_x st_y st_z st_area perimeter npoints isempty",
	.except = "hausdorff frechet cluster st_geo"},
};

static bool
is_in(const struct ex_funcs *area, const struct ex_func *f)
{
	return (uintptr_t)f - (uintptr_t)area->p < area->n * sizeof *f;
}

static bool
is_trusted(const struct expr *call)
{
	const struct ex_func *f = call->u.func;

	if (call->n_args == 1 && is_in(&ex_funcs_cast, f))
		return call->args[0]->type == EX_VARCHAR &&
		       call->type == EX_TEXT;
	return is_in(&ex_funcs_compare, f) || is_in(&ex_funcs_int, f);
}

static bool
has_part(const char *name, const char *parts)
{
	size_t name_len = strlen(name);

	while (*parts) {
		size_t len = strcspn(parts, " ");

		if (memmem(name, name_len, parts, len))
			return true;
		parts += len + (parts[len] == ' ');
	}
	return false;
}

/* Whether the text of the type's values has no structure. */
static bool
is_scalar(uint32_t type)
{
	return !val_has_bytes(type) || type == EX_TEXT || type == EX_VARCHAR ||
	       type == EX_BPCHAR || type == EX_NAME || type == EX_CHAR ||
	       type == EX_NUMERIC || type == EX_UUID;
}

static bool
is_simple(const struct expr *call)
{
	const struct ex_func *f = call->u.func;

	if (ex_is_utf8_variant(f))
		f = ex_func(ex_plain_id(f));
	if (is_in(&ex_funcs_cast, f))
		return is_scalar(call->type) && is_scalar(call->args[0]->type);
	for (size_t i = 0; i < sizeof simple / sizeof *simple; i++) {
		const char *only = simple[i].only, *except = simple[i].except;

		if (simple[i].area ? is_in(simple[i].area, f)
				   : str_has_prefix(str_c(f->name),
					 str_c(simple[i].extension)))
			return (!only || has_part(f->name, only)) &&
			       !(except && has_part(f->name, except));
	}
	return false;
}

static uint64_t
class_of(const struct expr *call)
{
	if (is_simple(call))
		return 0;
	return EX_COMPLEX_CALLS |
	       (call->u.func->properties & EX_SANDBOXED ? EX_LIBRARY_CALLS : 0);
}

bool
ex_call_is_elementary(const struct expr *call)
{
	return is_trusted(call) || is_in(&ex_funcs_cast, call->u.func);
}

uint64_t
ex_untrusted_calls(const struct expr *e)
{
	uint64_t calls = 0;

	if (!e)
		return 0;
	if (e->node == EX_CALL && !is_trusted(e))
		calls = UINT64_C(1) << (e->u.func->id * 2654435761u >> 8) % 62 |
			class_of(e);
	for (uint32_t i = 0; i < e->n_args; i++)
		calls |= ex_untrusted_calls(e->args[i]);
	return calls;
}

static uint64_t
calls_of_encoded(struct str tree)
{
	struct arena *a;
	struct expr *e;
	uint64_t calls;

	if (!tree.len)
		return 0;
	a = guard_arena("index expression");
	calls = ex_decode(a, tree, &e) ? 0 : ex_untrusted_calls(e);
	arena_free(a);
	return calls;
}

uint64_t
ex_index_untrusted_calls(const struct cl_index *x)
{
	uint64_t calls = calls_of_encoded(x->where);

	for (uint32_t i = 0; i < x->n_columns; i++)
		calls |= calls_of_encoded(x->columns[i].expr);
	return calls;
}
