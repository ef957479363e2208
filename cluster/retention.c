#include "cluster/retention.h"

#include <inttypes.h>

#include "cluster/catalog.h"
#include "cluster/msg.h"
#include "cluster/options.h"

#define OPEN STR("open")

static const struct {
	const char *name;
	bool zero_keeps_all;
} retentions[] = {
    {"archive_retention", true},
    {"backup.keep", false},
    {"backup.retention", true},
    {"slot_journal_size", false},
    {"slot_retention", false},
    {"storage.history_retention", false},
    {NULL, false},
};

const char *
cl_retention_name(size_t i)
{
	return retentions[i].name;
}

static bool
keeps_all(const char *name, int64_t value)
{
	for (size_t i = 0; !value && retentions[i].name; i++)
		if (strcmp(name, retentions[i].name) == 0)
			return retentions[i].zero_keeps_all;
	return false;
}

static struct str
set_end(struct arena *a, struct str former, struct str key, uint64_t end_us)
{
	return cl_options_set(
	    a, former, key, str_c(arena_printf(a, "%" PRIu64, end_us)));
}

struct str
cl_retention_keep(struct arena *a, struct str former, const char *name,
    int64_t value, uint64_t end_us)
{
	const char *number = value == CL_RETENTION_LOCAL
				 ? ""
				 : arena_printf(a, "%" PRId64, value);

	return set_end(a, former,
	    str_c(arena_printf(a, CL_FORMER_MARK "%s:%s", name, number)),
	    end_us);
}

struct str
cl_retention_trim(
    struct arena *a, struct str former, uint64_t now_us, uint64_t grace_us)
{
	struct str key, end;
	uint64_t end_us;
	struct buf kept;

	buf_init(&kept, a);
	while (grace_us && cl_options_next(&former, &key, &end))
		if (str_eq(end, OPEN))
			buf_str(&kept, cl_options_set(a, STR(""), key, OPEN));
		else if (str_u64(end, &end_us) && end_us > now_us)
			buf_str(&kept, set_end(a, STR(""), key,
					   end_us - now_us < grace_us
					       ? end_us
					       : now_us + grace_us));
	return buf_view(&kept);
}

/* Leaves *value alone for each process's own value. */
static bool
read_key(struct str key, const char *name, int64_t *value)
{
	return str_take(&key, str_c(CL_FORMER_MARK)) &&
	       str_take(&key, str_c(name)) && str_take(&key, STR(":")) &&
	       (!key.len || str_i64(key, value));
}

static bool
is_longer(const char *name, int64_t x, int64_t y)
{
	return !keeps_all(name, y) && (x > y || keeps_all(name, x));
}

struct str
cl_retention_use(struct arena *a, struct str former, const char *name,
    int64_t value, bool is_new)
{
	struct str list = former, key, end;

	while (cl_options_next(&list, &key, &end)) {
		int64_t was = value;

		if (!str_eq(end, OPEN) || !read_key(key, name, &was))
			continue;
		if (was == value)
			return former;
		if (is_longer(name, was, value)) {
			former = set_end(a, former, key, UINT64_MAX);
			is_new = true;
		} else if (is_new) {
			former = cl_options_reset(a, former, key);
		}
	}
	if (!is_new)
		return former;
	key = str_c(arena_printf(a, CL_FORMER_MARK "%s:%" PRId64, name, value));
	return cl_options_set(a, former, key, OPEN);
}

int64_t
cl_retention_longest(struct str former, const char *name, int64_t value,
    int64_t local, uint64_t now_us)
{
	struct str key, end;

	while (cl_options_next(&former, &key, &end)) {
		int64_t was = local;
		uint64_t end_us;

		if (read_key(key, name, &was) && is_longer(name, was, value) &&
		    (str_eq(end, OPEN) ||
			(str_u64(end, &end_us) && end_us > now_us)))
			value = was;
	}
	return value;
}

int64_t
cl_option_under(const struct conf *options, struct str stored, const char *name)
{
	int64_t local, value = conf_int_under(options, stored, name, &local);

	return conf_takes_stored(options, name) ? value : local;
}

void
cl_retentions_set(struct cl_retentions *own, struct str list)
{
	if (list.len > sizeof own->list)
		return;
	own->len = list.len;
	if (list.len)
		memcpy(own->list, list.p, list.len);
}

/* The process's options may follow a newer catalog than `c`, whose former
 * values would then be incomplete. So the present value comes from `c` too. */
static int64_t
in_force(const struct cl_retentions *own, const struct conf *options,
    const struct cl_catalog *c, const char *name, uint64_t at_us)
{
	int64_t local = cl_option_under(options, STR(""), name);
	int64_t value = cl_option_under(options, cl_stored_settings(c), name);

	value = cl_retention_longest(
	    cl_former_settings(c), name, value, local, at_us);
	return cl_retention_longest(
	    str_of(own->list, own->len), name, value, local, at_us);
}

uint64_t
cl_retention(struct cl_retentions *own, const struct conf *options,
    const struct cl_catalog *c, const char *name, uint64_t now_us)
{
	struct arena *a = arena_new(NULL, "retentions");
	struct str stored = cl_stored_settings(c),
		   list = str_of(own->list, own->len);
	uint64_t grace_us =
	    (uint64_t)cl_option_under(options, stored, "retention_grace");

	/* Expired values go even if the new one finds no room. */
	if (cl_catalog_cluster(c)) {
		list = cl_retention_trim(a, list, now_us, grace_us);
		cl_retentions_set(own, list);
		list = cl_retention_use(a, list, name,
		    cl_option_under(options, stored, name), true);
		cl_retentions_set(
		    own, cl_retention_trim(a, list, now_us, grace_us));
	}
	arena_free(a);
	return (uint64_t)in_force(own, options, c, name, now_us);
}

/* Returns when the last entry with this value ends, or `end_us` if that is
 * later. */
static uint64_t
last_end(struct str former, const char *name, int64_t value, int64_t local,
    uint64_t end_us)
{
	struct str key, end;

	while (cl_options_next(&former, &key, &end)) {
		int64_t was = local;
		uint64_t us;

		if (read_key(key, name, &was) && was == value &&
		    str_u64(end, &us) && us > end_us)
			end_us = us;
	}
	return end_us;
}

void
cl_retention_describe(struct cl_retentions *own, const struct conf *options,
    const struct cl_catalog *c, const char *name, uint64_t now_us,
    struct arena *a, struct cl_options_state *out)
{
	int64_t value = (int64_t)cl_retention(own, options, c, name, now_us);
	int64_t local = cl_option_under(options, STR(""), name);
	uint64_t end_us =
	    last_end(cl_former_settings(c), name, value, local, now_us);
	struct cl_option_state *all;
	struct conf_state x;

	end_us =
	    last_end(str_of(own->list, own->len), name, value, local, end_us);
	if (end_us == now_us || !conf_state_of(options, a, name, &x) ||
	    x.number == value)
		return;
	all = NEW_N(a, struct cl_option_state, out->n_options + 1);
	for (uint32_t i = 0; i < out->n_options; i++)
		all[i] = out->options[i];
	all[out->n_options++] = (struct cl_option_state){
	    .name = str_c(arena_printf(a, "former.%s", name)),
	    .value = str_c(conf_number_text(a, x.item, value)),
	    .source = str_c(
		arena_printf(a, "retention_grace, for another %" PRIu64 " s",
		    (end_us - now_us) / 1000000)),
	    .change = CONF_ONLINE};
	out->options = all;
}
