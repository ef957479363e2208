#include "expr/numeric/currency.h"

const struct ex_currency ex_currency_any = {"$", true};

static const struct {
	const char *locales;
	struct ex_currency currency;
} known[] = {
    {"en,en_US,en-US,English_United States,en_AU,en_CA,en_NZ", {"$", true}},
    {"en_GB", {"\xc2\xa3", true}},
    {"en_IE", {"\xe2\x82\xac", true}},
    {"en_ZA", {"R", true}},
    /* These have no decimal places, or three. */
    {"ar_AE,ar_BH,ar_DZ,ar_EG,ar_IQ,ar_JO,ar_KW,ar_LB,ar_LY,ar_MA,ar_OM,ar_QA,"
     "ar_SD,ar_SS,ar_SY,ar_TN,ar_YE,az_IR,ber_DZ,ber_MA,ckb_IQ,dz_BT,fa_IR,"
     "is_IS,ja_JP,ko_KR,ps_AF,sq_AL,ti_ER,vi_VN",
	{NULL, false}},
};

static bool
is_listed(const char *list, struct str name)
{
	while (*list) {
		size_t n = strcspn(list, ",");

		if (str_ieq(str_of(list, n), name))
			return true;
		list += n + (list[n] == ',');
	}
	return false;
}

const struct ex_currency *
ex_currency_of(const char *locale)
{
	static const struct ex_currency other = {NULL, true};
	struct str name = str_of(locale, strcspn(locale, ".@"));

	if (!name.len || is_listed("C,POSIX", name))
		return NULL;
	for (size_t i = 0; i < sizeof known / sizeof *known; i++)
		if (is_listed(known[i].locales, name))
			return &known[i].currency;
	return &other;
}

static bool
skip(struct str *s, const char *symbol)
{
	return symbol && str_take(s, str_c(symbol));
}

bool
ex_currency_skip(const struct ex_currency *c, struct str *s)
{
	if (c != &ex_currency_any)
		return skip(s, c ? c->symbol : "$");
	for (size_t i = 0; i < sizeof known / sizeof *known; i++)
		if (skip(s, known[i].currency.symbol))
			return true;
	return false;
}

void
ex_out_literal(struct buf *b, const struct ex_env *env, struct val v)
{
	struct ex_env readable = env ? *env : ex_env_default;

	if (readable.currency && !readable.currency->symbol)
		readable.currency = NULL;
	ex_out(b, &readable, v);
}

struct err *
ex_currency_unsupported(struct arena *a, const char *operation)
{
	return err_hint(
	    ERR(a, ERRCODE_FEATURE_NOT_SUPPORTED,
		"%s is not supported with the current lc_monetary", operation),
	    "Set lc_monetary to \"C\" or \"en_US\".");
}
