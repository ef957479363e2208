#include "expr/corrected.h"

#include "cluster/catalog.h"
#include "expr/expr.h"
#include "expr/func.h"

static bool
may_be_base64(const struct expr *call)
{
	const struct expr *format = call->args[1];

	return format->node != EX_CONST ||
	       (!format->u.con.null &&
		   str_ieq(format->u.con.u.s, STR("base64")));
}

static const struct correction {
	uint32_t old, corrected;
	uint32_t level;
	/* Whether the results can differ; NULL: always. Other calls keep the
	 * old id, so that they still match old indexes. */
	bool (*affects)(const struct expr *call);
} corrections[] = {
    {EX_FN_ENCODE, EX_FN_ENCODE_CORRECTED, CL_LEVEL_9, may_be_base64},
    {EX_FN_CHAR_BPCHAR, EX_FN_CHAR_BPCHAR_CORRECTED, CL_LEVEL_9, NULL},
};

void
ex_correct_call(const struct cl_catalog *catalog, struct expr *e)
{
	if (e->node == EX_TYPMOD)
		e = e->args[0];
	if (e->node != EX_CALL || !catalog)
		return;
	for (size_t i = 0; i < sizeof corrections / sizeof *corrections; i++) {
		const struct correction *c = &corrections[i];

		if (e->u.func->id == c->old &&
		    cl_has_level(catalog, c->level) &&
		    (!c->affects || c->affects(e)))
			e->u.func = ex_func(c->corrected);
	}
}

/* `from` is 0 for version 15, and 1 for 17. */
static const struct ex_func *
other_form(const struct ex_func *f, int from)
{
	static const uint32_t forms[][2] = {{1739, EX_FN_NUMERIC_POWER_17},
	    {2169, EX_FN_POWER_17}, {1738, EX_FN_POW_17},
	    {320, EX_FN_WIDTH_BUCKET_17}};

	for (size_t i = 0; i < sizeof forms / sizeof *forms; i++)
		if (!f->stored && f->id == forms[i][from])
			return ex_func(forms[i][!from]);
	return f;
}

const struct ex_func *
ex_form_17(const struct ex_func *f)
{
	return other_form(f, 0);
}

static const uint32_t forms_18[] = {
    3556, 3449, 3450, 3451, 3452, 3453, 2580, 6204, 1172};
#define N_FORMS_18 (sizeof forms_18 / sizeof *forms_18)

const struct ex_func *
ex_form_18(const struct ex_func *f)
{
	for (uint32_t i = 0; !f->stored && i < N_FORMS_18; i++)
		if (f->id == forms_18[i])
			return ex_func(EX_FN_FORMS_18 + i);
	return f;
}

const struct ex_func *
ex_form_15(const struct ex_func *f)
{
	if (!f->stored && f->id - EX_FN_FORMS_18 < N_FORMS_18)
		return ex_func(forms_18[f->id - EX_FN_FORMS_18]);
	return other_form(f, 1);
}
