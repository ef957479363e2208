#include "cluster/retention.h"

#include <inttypes.h>

#include "cluster/options.h"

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
		if (str_u64(end, &end_us) && end_us > now_us)
			buf_str(&kept, set_end(a, STR(""), key,
					   end_us - now_us < grace_us
					       ? end_us
					       : now_us + grace_us));
	return buf_view(&kept);
}

static bool
take_prefix(struct str *s, const char *prefix)
{
	if (!str_has_prefix(*s, str_c(prefix)))
		return false;
	*s = str_skip(*s, strlen(prefix));
	return true;
}

int64_t
cl_retention_longest(struct str former, const char *name, int64_t value,
    int64_t local, uint64_t now_us)
{
	struct str key, end;

	while (
	    !keeps_all(name, value) && cl_options_next(&former, &key, &end)) {
		int64_t was = local;
		uint64_t end_us;

		if (!take_prefix(&key, CL_FORMER_MARK) ||
		    !take_prefix(&key, name) || !take_prefix(&key, ":") ||
		    (key.len && !str_i64(key, &was)) || !str_u64(end, &end_us))
			continue;
		if (end_us > now_us && (was > value || keeps_all(name, was)))
			value = was;
	}
	return value;
}

uint64_t
cl_retention(const struct conf *options, const struct cl_catalog *c,
    const char *name, uint64_t now_us)
{
	int64_t local;
	/* The process's options may follow a newer catalog than this thread's,
	 * whose former values would then be incomplete. */
	int64_t value =
	    conf_int_under(options, cl_stored_settings(c), name, &local);

	return (uint64_t)(conf_takes_stored(options, name)
			      ? cl_retention_longest(cl_former_settings(c),
				    name, value, local, now_us)
			      : local);
}
