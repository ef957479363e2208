#include "base/conf_extra.h"

#include "base/conf_int.h"
#include "base/log.h"
#include "base/log_text.h"

#define FIELD_MAX 1024

static struct err *
apply(const struct conf *c, struct arena *a, struct conf_extra *x,
    struct value *values)
{
	struct value v = {
	    .text = x->text, .source = x->source, .origin = x->origin};
	size_t i = 0;

	while (i < c->count && strcmp(c->items[i].name, x->name) != 0)
		i++;
	ASSERT(i < c->count);
	TRY(conf_check(a, &c->items[i], NULL, &v.text, &v.number));
	if (values[i].origin < x->origin ||
	    (values[i].origin == CONF_FROM_FILE && x->above_file)) {
		values[i] = v;
		return NULL;
	}
	x->use = CONF_EXTRA_NONE;
	if (x->clash == CONF_CLASH_QUIET || strcmp(values[i].text, v.text) == 0)
		return NULL;
	if (x->clash == CONF_CLASH_FAILS)
		return ERR(a, ERRCODE_CONFIG_FILE_ERROR,
		    "%s and %s cannot both be set", x->source,
		    values[i].source);
	x->ignored = arena_printf(a, "%s overrides it", values[i].source);
	x->warns = true;
	return NULL;
}

struct err *
conf_extras_read(const struct conf *c, struct arena *a, struct value *values,
    struct conf_extras *out)
{
	*out = (struct conf_extras){.n = 0};
	if (!c->reader)
		return NULL;
	for (size_t i = 0; i < c->count; i++)
		if (c->own[i].origin > CONF_FROM_FILE)
			values[i] = c->own[i];
	TRY(c->reader(c, a, c->arguments, c->n_arguments, out));
	for (uint32_t i = 0; i < out->n; i++)
		if (out->items[i].use == CONF_EXTRA_OPTION)
			TRY(apply(c, a, &out->items[i], values));
	return NULL;
}

struct err *
conf_extend(struct conf *c, conf_reader *reader)
{
	if (!reader && c->n_arguments)
		return err_hint(
		    ERR(c->arena, ERRCODE_CONFIG_FILE_ERROR,
			"unknown option %s",
			c->arguments->is_default ? "--default" : "-c"),
		    "Try --help.");
	c->reader = reader;
	c->own = arena_dup(c->arena, c->values, c->count * sizeof *c->values);
	if (c->action != CONF_RUN && c->action != CONF_PRINT)
		return NULL;
	return conf_extras_read(c, c->arena, c->values, &c->extras);
}

struct conf_extras
conf_extras(const struct conf *c)
{
	struct conf_extras now;

	conf_lock(c);
	now = c->extras;
	conf_unlock(c);
	return now;
}

void
conf_log_ignored(
    const char *name, const char *source, const char *why, bool warns)
{
	struct arena *a = arena_new(NULL, "ignored setting");
	struct buf fields;

	buf_init(&fields, a);
	log_put_text(&fields, "name", str_c(name), FIELD_MAX);
	log_put_text(&fields, "source", str_c(source), FIELD_MAX);
	log_put_text(&fields, "why", str_c(why), FIELD_MAX);
	log_always(
	    NULL, "settings", warns ? "not_applied" : "ignored", &fields);
	arena_free(a);
}

void
conf_extras_log(const struct conf_extras *list)
{
	uint32_t warnings = 0;

	for (uint32_t i = 0; i < list->n; i++) {
		const struct conf_extra *x = &list->items[i];

		if (x->ignored)
			conf_log_ignored(
			    x->name, x->source, x->ignored, x->warns);
		warnings += x->warns;
	}
	if (warnings)
		LOG(NULL, LOG_WARN, "settings", "parameters_not_applied",
		    "count=%u hint=\"see the lines with not_applied\"",
		    warnings);
}

static bool
is_same(const struct conf_extra *x, const struct conf_extra *y)
{
	return x->use == y->use && strcmp(x->name, y->name) == 0 &&
	       strcmp(x->text, y->text) == 0 &&
	       strcmp(x->source, y->source) == 0 &&
	       str_eq(str_c(x->ignored), str_c(y->ignored));
}

bool
conf_extras_replace(
    struct conf_extras *list, struct arena *a, const struct conf_extras *fresh)
{
	uint32_t same = 0;

	while (list->n == fresh->n && same < list->n &&
	       is_same(&list->items[same], &fresh->items[same]))
		same++;
	if (list->n == fresh->n && same == list->n)
		return false;
	*list = (struct conf_extras){
	    NEW_N(a, struct conf_extra, fresh->n + 1), fresh->n, fresh->n};
	for (uint32_t i = 0; i < fresh->n; i++) {
		struct conf_extra *x = &list->items[i];

		*x = fresh->items[i];
		x->name = arena_strdup(a, x->name);
		x->text = arena_strdup(a, x->text);
		x->source = arena_strdup(a, x->source);
		x->ignored = x->ignored ? arena_strdup(a, x->ignored) : NULL;
	}
	return true;
}
