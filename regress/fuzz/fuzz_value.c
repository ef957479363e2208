/* The text and row forms of every type, and time zone files.  The first byte
 * picks the type and the second the form. */
#include "expr/datetime/zone_rules.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

enum form { TEXT, ROW, ZONE_FILE, FORMS };

static void
read_zone(struct arena *a, struct str bytes)
{
	struct dt_rules rules;

	if (!dt_rules_parse(a, bytes, &rules))
		return;
	for (int64_t t = -(INT64_C(1) << 43); t; t /= -2)
		ASSERT(strlen(dt_rules_at(&rules, t)->abbrev) < DT_ABBREV_SIZE);
}

/* An accepted value can be written, and its row form gives it back. */
static void
check_value(struct arena *a, struct val v)
{
	const struct ex_type *t = ex_type(v.type);
	struct val back = {.type = v.type};
	struct buf b;

	buf_init(&b, a);
	ex_out(&b, &ex_env_default, v);
	ex_send(&b, v);
	b.len = 0;
	t->row_enc(&b, v);
	ASSERT(t->row_dec(a, buf_view(&b), &back));
	ASSERT(!t->cmp || t->cmp(v, back) == 0);
}

static void
read_form(
    struct arena *a, const struct ex_type *t, unsigned form, struct str bytes)
{
	struct val v = {.type = t->oid};

	if (form == ZONE_FILE)
		read_zone(a, bytes);
	else if (t->row_dec && (form == ROW ? t->row_dec(a, bytes, &v)
					    : !ex_in(a, &ex_env_default, t->oid,
						  -1, bytes, &v)))
		check_value(a, v);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");
	const struct ex_type *t = size >= 2 ? ex_type_at(data[0]) : NULL;

	if (t)
		read_form(a, t, data[1] % FORMS, str_of(data + 2, size - 2));
	arena_free(a);
	dt_zones_fini();
	return 0;
}
