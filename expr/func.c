#include <stdio.h>

#include "base/guard.h"
#include "cluster/level.h"
#include "expr/cast_int.h"
#include "expr/extension/extension.h"
#include "expr/func_int.h"
#include "expr/guarded.h"
#include "expr/register.h"
#include "expr/resolve_parts.h"
#include "expr/scalar/fault.h"
#include "expr/text/regexp_int.h"

#define AREA(name) &ex_funcs_##name,
static const struct ex_funcs *const areas[] = {
#include "expr/areas.def"
};
#undef AREA
#define N_AREAS (sizeof areas / sizeof *areas)

const struct ex_funcs *
ex_area_at(size_t n)
{
	return n < N_AREAS ? areas[n] : ex_extension_area_at(n - N_AREAS);
}

/* Hash chains over the tables: written once before main, then only read. */
#define FUNCS_MAX 8192
#define BUCKETS   1024u

static const struct ex_func *all[FUNCS_MAX];
static uint16_t n_all, n_builtin;
static uint16_t by_id[BUCKETS], by_name[BUCKETS]; /* index + 1; 0 ends */
static uint16_t next_id[FUNCS_MAX], next_name[FUNCS_MAX];

/* Only their ids find the variants. A Turkic one follows that for C.UTF-8. */
#define VARIANTS_MAX 384
_Static_assert(
    EX_TURKIC_VARIANTS == CL_TURKIC_VARIANTS, "levels go by these ids");
_Static_assert(EX_UTF8_VARIANTS == CL_UTF8_VARIANTS, "levels go by these ids");
static struct ex_func variants[VARIANTS_MAX];
static uint16_t n_variants, variant_of[FUNCS_MAX]; /* index + 1; 0: none */

static uint32_t
hash_id(uint32_t id)
{
	return (id * 2654435761u) >> 22;
}

static uint32_t
hash_name(struct str s)
{
	uint32_t h = str_fnv(STR_FNV_START, s);

	return (h ^ h >> 16) & (BUCKETS - 1);
}

static uint16_t
add_variant(const struct ex_func *f, uint32_t offset)
{
	struct ex_func *v;

	ASSERT(n_variants < VARIANTS_MAX);
	v = &variants[n_variants++];
	*v = *f;
	v->id += offset;
	if (f->utf8)
		v->fn = f->utf8;
	else
		v->wants_call = true;
	return n_variants;
}

static void
index_one(const struct ex_func *f)
{
	uint32_t hi = hash_id(f->id), hn = hash_name(str_c(f->name));

	ASSERT(n_all < FUNCS_MAX - 1);
	ASSERT(!ex_func(f->id));
	ASSERT(f->n_args <= EX_ARGS_MAX && f->n_opt <= f->n_args);
	ASSERT(!f->fn != !f->set);
	ASSERT(f->volatility != EX_VOLATILE || !(f->properties & EX_SAFE));
	if (f->properties & (EX_BY_COLLATION | EX_BY_LOCALE) ||
	    f->id - EX_UNICODE_ID < EX_UNICODE_IDS)
		variant_of[n_all] = add_variant(f, EX_UTF8_VARIANTS);
	if (f->properties & EX_BY_LOCALE)
		(void)add_variant(f, EX_TURKIC_VARIANTS);
	all[n_all++] = f;
	next_id[n_all - 1] = by_id[hi];
	by_id[hi] = n_all;
	next_name[n_all - 1] = by_name[hn];
	by_name[hn] = n_all;
}

void
ex_func_register(const struct ex_func *f)
{
	ASSERT(f->volatility != EX_IMMUTABLE);
	index_one(f);
	ex_extension_add_member(f->name);
}

__attribute__((constructor(EX_TYPES_READY - 1))) static void
index_all(void)
{
	const struct ex_funcs *area;

	for (size_t i = 0; i < ex_n_fault_functions; i++)
		index_one(&ex_fault_functions[i]);
	for (size_t i = 0; (area = ex_area_at(i)); i++)
		for (size_t j = 0; j < area->n; j++)
			index_one(&area->p[j]);
	n_builtin = n_all;
}

bool
ex_func_is_builtin(const struct ex_func *f)
{
	if (ex_is_utf8_variant(f) && f == ex_func(f->id))
		f = ex_func(ex_plain_id(f));
	for (uint32_t i = by_id[hash_id(f->id)]; i; i = next_id[i - 1])
		if (all[i - 1] == f)
			return i <= n_builtin;
	return false;
}

const struct ex_func *
ex_func(uint32_t id)
{
	uint32_t plain = id < EX_UTF8_VARIANTS     ? id
			 : id < EX_TURKIC_VARIANTS ? id - EX_UTF8_VARIANTS
						   : id - EX_TURKIC_VARIANTS;
	uint32_t i = by_id[hash_id(plain)];

	while (i && all[i - 1]->id != plain)
		i = next_id[i - 1];
	if (!i || id == plain)
		return i ? all[i - 1] : NULL;
	if (id >= EX_TURKIC_VARIANTS)
		return all[i - 1]->properties & EX_BY_LOCALE
			   ? &variants[variant_of[i - 1]]
			   : NULL;
	return variant_of[i - 1] ? &variants[variant_of[i - 1] - 1] : NULL;
}

const struct ex_func *
ex_utf8_variant(const struct ex_func *f)
{
	return f->properties & (EX_BY_COLLATION | EX_BY_LOCALE)
		   ? ex_func(ex_plain_id(f) + EX_UTF8_VARIANTS)
		   : f;
}

const struct ex_func *
ex_turkic_variant(const struct ex_func *f)
{
	return f->properties & EX_BY_LOCALE
		   ? ex_func(ex_plain_id(f) + EX_TURKIC_VARIANTS)
		   : f;
}

unsigned
ex_func_count(struct str name)
{
	unsigned n = 0;

	for (uint32_t i = by_name[hash_name(name)]; i; i = next_name[i - 1])
		n += str_eq(str_c(all[i - 1]->name), name);
	return n;
}

/* Leaves out the first `skipped` functions. */
static unsigned
properties_of(struct str name, uint32_t skipped)
{
	unsigned properties = 0;

	for (uint32_t i = by_name[hash_name(name)]; i > skipped;
	     i = next_name[i - 1])
		if (str_eq(str_c(all[i - 1]->name), name))
			properties |= all[i - 1]->properties;
	return properties;
}

unsigned
ex_properties_named(struct str name)
{
	unsigned properties = properties_of(name, 0);
	const struct ex_extension *x;

	/* Of the members of extensions, only registered ones have effects. */
	for (size_t at = 0; (x = ex_extension_next_with(name, &at));) {
		char member[128];

		(void)snprintf(
		    member, sizeof member, "%s.%.*s", x->name, STR_FMT(name));
		properties |= properties_of(str_c(member), n_builtin);
	}
	return properties;
}

const struct ex_func *
ex_func_at(size_t n)
{
	n += ex_n_fault_functions;
	return n < n_all ? all[n] : NULL;
}

uint32_t
ex_func_arg(const struct ex_func *f, uint32_t i)
{
	if (i < f->n_args)
		return f->args[i];
	ASSERT(f->variadic && f->n_args > 0);
	return f->args[f->n_args - 1];
}

bool
ex_func_admits(const struct ex_func *f, const uint32_t *types, uint32_t n)
{
	for (uint32_t i = 0; i < n && i < EX_ARGS_MAX; i++)
		if (types[i] == EX_UNKNOWN && f->typed_args >> i & 1)
			return false;
	return true;
}

static bool
takes(const struct ex_func *f, uint32_t n)
{
	if (f->variadic)
		return n >= f->n_args;
	return n <= f->n_args && n >= (uint32_t)(f->n_args - f->n_opt);
}

void
ex_collect_funcs(struct ex_candidates *list, const struct ex_call_form *c)
{
	struct str name = c->name;
	uint32_t i = by_name[hash_name(name)], n = c->n;

	for (; i; i = next_name[i - 1]) {
		const struct ex_func *f = all[i - 1];
		uint32_t *types;

		/* A call by name could not say what EX_ANY stands for. */
		if (!str_eq(str_c(f->name), name) || !takes(f, n) ||
		    f->ret == EX_ANY || !ex_func_admits(f, c->types, n))
			continue;
		types = ex_candidate_add(list, f);
		for (uint32_t k = 0; k < n; k++)
			types[k] = ex_func_arg(f, k);
	}
}

static const char *
signature(struct arena *a, const struct ex_call_form *c)
{
	struct buf b;

	buf_init(&b, a);
	buf_str(&b, c->name);
	buf_u8(&b, '(');
	for (uint32_t i = 0; i < c->n; i++) {
		if (i > 0)
			buf_str(&b, STR(", "));
		if (c->names && c->names[i])
			buf_printf(&b, "%s => ", c->names[i]);
		buf_str(&b, str_c(ex_type_format(a, c->types[i], -1)));
	}
	buf_u8(&b, ')');
	return buf_cstr(&b);
}

struct err *
ex_call_missing(struct arena *a, const struct ex_call_form *c)
{
	return err_hint(ERR(a, ERRCODE_UNDEFINED_FUNCTION,
			    "function %s does not exist", signature(a, c)),
	    "No function matches the given name and argument types. You might "
	    "need to add explicit type casts.");
}

static struct err *
ex_call_ambiguous(struct arena *a, const struct ex_call_form *c)
{
	return err_hint(ERR(a, ERRCODE_AMBIGUOUS_FUNCTION,
			    "function %s is not unique", signature(a, c)),
	    "Could not choose a best candidate function. You might need to "
	    "add explicit type casts.");
}

struct err *
ex_choose_call(struct ex_candidates *list, const struct ex_call_form *c)
{
	enum ex_resolution found = ex_resolve(list, c->types);

	if (found == EX_RESOLVED)
		return NULL;
	return found == EX_AMBIGUOUS ? ex_call_ambiguous(list->arena, c)
				     : ex_call_missing(list->arena, c);
}

struct err *
ex_find_func(struct arena *a, struct str name, const uint32_t *types,
    uint32_t n, const struct ex_func **out)
{
	const struct ex_call_form form = {.name = name, .types = types, .n = n};
	struct ex_candidates c;

	*out = NULL;
	if (n > EX_CALL_ARGS_MAX)
		return ERR(a, ERRCODE_TOO_MANY_ARGUMENTS,
		    "cannot pass more than %d arguments to a function",
		    EX_CALL_ARGS_MAX);
	ex_candidates_init(&c, a, n);
	ex_collect_funcs(&c, &form);
	TRY(ex_choose_call(&c, &form));
	*out = c.best;
	return NULL;
}

bool
ex_func_is_cast(struct str name, uint32_t arg, uint32_t *type)
{
	const struct ex_type *t = ex_type_by_name(name);
	const struct ex_func *f;

	*type = 0;
	/* Only pg_type's own names work as functions: int4(x), not integer(x).
	 */
	if (!t || !str_eq(name, str_c(t->name)))
		return false;
	/* A cast by a function is a call of that function. */
	if (arg != EX_UNKNOWN &&
	    (!ex_find_cast(arg, t->oid, EX_EXPLICIT, &f) ||
		(f && f->id < EX_FN_OUT) || ex_type_is_record(arg)))
		return false;
	*type = t->oid;
	return true;
}

struct err *
ex_work_check(const struct ex_ctx *ctx, struct ex_work *w, const char *what)
{
	int64_t now;

	guard_poll();
	if (ctx->env && ctx->env->breathe)
		return ctx->env->breathe(ctx->env->arg, ctx->arena);
	if (!ctx->env || !ctx->env->mono_us)
		return NULL;
	now = ctx->env->mono_us(ctx->env->arg);
	if (!w->begun) {
		w->begun = true;
		w->since_us = now;
	}
	if (now - w->since_us < EX_WORK_MAX_US)
		return NULL;
	return ERR(ctx->arena, ERRCODE_STATEMENT_TOO_COMPLEX,
	    "%s failed: it takes too many steps", what);
}

struct ex_site *
ex_site_new(struct arena *a)
{
	struct ex_site *site = NEW(a, struct ex_site);

	site->arena = a;
	return site;
}

void *
ex_site_state(const struct ex_ctx *ctx, size_t size, struct arena **arena)
{
	struct ex_site *site = ctx->call ? ctx->call->site : NULL;

	*arena = site ? site->arena : ctx->arena;
	if (!site)
		return arena_alloc(ctx->arena, size);
	if (!site->state)
		site->state = arena_alloc(site->arena, size);
	return site->state;
}
