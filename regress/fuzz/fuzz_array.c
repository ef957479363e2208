/* The four decoders of arrays and records. The first byte picks the type and
 * the second the form. A value from a client must survive every form; one from
 * storage must be safe to print, compare and encode. */
#include "expr/t/forms.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void
from_client(struct arena *a, uint32_t type, bool binary, struct str bytes)
{
	struct val v;

	if (binary ? ex_recv(a, type, -1, bytes, &v) != NULL
		   : !str_utf8(bytes, NULL) ||
			 ex_in(a, &ex_env_default, type, -1, bytes, &v))
		return;
	ASSERT(v.type == type && !forms_disagree(a, v));
}

static void
from_storage(struct arena *a, uint32_t type, bool key, struct str bytes)
{
	struct val v = {.type = type};
	struct cur c = cur_of(bytes);
	const struct ex_type *t;
	struct buf b;

	if (key ? !ex_key_get(&c, CL_KEY_ASC, a, type, &v) || v.null
		: !ex_type(type)->row_dec(a, bytes, &v))
		return;
	t = ex_type(v.type);
	(void)forms_text(a, v);
	buf_init(&b, a);
	ex_send(&b, v);
	if (!t->cmp)
		return;
	ASSERT(t->cmp(v, v) == 0);
	(void)forms_key(a, CL_KEY_ASC, v);
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	static const uint32_t types[] = {EX_INT4_ARRAY, EX_TEXT_ARRAY,
	    FORMS_PAIR, FORMS_PAIR | EX_USER_ARRAY, FORMS_NESTED};
	struct arena *a;
	uint32_t type;

	if (size < 2)
		return 0;
	a = arena_new(NULL, "fuzz");
	type = types[data[0] % (sizeof types / sizeof *types)];
	ex_user_types_use(&forms_types);
	if (data[1] & 2)
		from_storage(a, type, data[1] & 1, str_of(data + 2, size - 2));
	else
		from_client(a, type, data[1] & 1, str_of(data + 2, size - 2));
	arena_free(a);
	return 0;
}
