/* The options of the wal2json plugin: one on each line, as name=value. */
#include "gateway/replication/wal2json.h"

#define OPTIONS_MAX 16u

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

/* Takes the text before `end`, and drops that character. */
static struct str
take_until(struct str *text, char end)
{
	const char *at = text->len ? memchr(text->p, end, text->len) : NULL;
	struct str part =
	    str_of(text->p, at ? (size_t)(at - text->p) : text->len);

	*text = str_skip(*text, part.len + (at != NULL));
	return part;
}

/* Every item matches itself. */
static void
check_list(const struct gw_json_list *list)
{
	ASSERT(list->given || !list->n);
	for (uint32_t i = 0; i < list->n; i++)
		ASSERT(gw_json_list_has(
		    list, list->items[i].schema, list->items[i].name));
}

int
LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
	struct arena *a = arena_new(NULL, "fuzz");
	struct wire_param_pair options[OPTIONS_MAX];
	struct str in = str_of(data, size);
	struct gw_json_options o;
	uint32_t n = 0;

	for (; in.len && n < OPTIONS_MAX; n++) {
		options[n].value = take_until(&in, '\n');
		options[n].name = take_until(&options[n].value, '=');
	}
	if (!gw_json_options_read(a, a, options, n, &o)) {
		ASSERT(o.version == 1 || (o.version == 2 && !o.pretty));
		check_list(&o.actions);
		check_list(&o.added_tables);
		check_list(&o.filtered_tables);
		check_list(&o.added_prefixes);
		check_list(&o.filtered_prefixes);
		check_list(&o.filtered_origins);
	}
	arena_free(a);
	return 0;
}
