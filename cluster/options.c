#include "cluster/options.h"

/* Takes the bytes before the first `end` off *s, and that byte too. */
static struct str
take_until(struct str *s, char end)
{
	const char *at = s->len ? memchr(s->p, end, s->len) : NULL;
	struct str head = at ? str_of(s->p, (size_t)(at - s->p)) : *s;

	*s = at ? str_of(at + 1, s->len - head.len - 1) : STR_NONE;
	return head;
}

bool
cl_options_next(struct str *list, struct str *name, struct str *value)
{
	if (!list->len)
		return false;
	*value = take_until(list, '\0');
	*name = take_until(value, '=');
	return true;
}

static void
put_entry(struct buf *b, struct str name, struct str value)
{
	buf_put(b, name.p, name.len);
	buf_u8(b, '=');
	buf_put(b, value.p, value.len);
	buf_u8(b, 0);
}

static struct buf
all_except(struct arena *a, struct str list, struct str except)
{
	struct str name, value;
	struct buf b;

	buf_init(&b, a);
	while (cl_options_next(&list, &name, &value))
		if (!str_eq(name, except))
			put_entry(&b, name, value);
	return b;
}

struct str
cl_options_reset(struct arena *a, struct str list, struct str name)
{
	struct buf b = all_except(a, list, name);

	return buf_view(&b);
}

struct str
cl_options_set(
    struct arena *a, struct str list, struct str name, struct str value)
{
	struct buf b = all_except(a, list, name);

	put_entry(&b, name, value);
	return buf_view(&b);
}
