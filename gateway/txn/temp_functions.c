#include "gateway/txn/temp_functions.h"

struct definition {
	struct pl_function function;
	struct arena *arena;
	bool dropped;
};

struct entry {
	struct definition *definition;
	bool is_drop;
};

struct gw_functions {
	struct arena *arena;
	struct entry *entries;
	uint32_t n, cap;
	uint32_t committed;
	uint64_t version;
};

struct gw_functions *
gw_functions_new(struct arena *a)
{
	struct gw_functions *log = NEW(a, struct gw_functions);

	log->arena = a;
	return log;
}

const struct pl_function *
gw_functions_next(const struct gw_functions *log, const char *name, size_t *at)
{
	while (*at < log->n) {
		const struct definition *d = log->entries[(*at)++].definition;

		if (!d->dropped &&
		    (!name || strcmp(d->function.name, name) == 0))
			return &d->function;
	}
	return NULL;
}

static void
append(struct gw_functions *log, struct definition *d)
{
	log->entries = arena_more(
	    log->arena, log->entries, log->n, &log->cap, sizeof *log->entries);
	log->entries[log->n++] = (struct entry){d, d->dropped};
	log->version++;
}

void
gw_functions_add(struct gw_functions *log, const struct pl_function *f)
{
	struct arena *a = arena_new(log->arena, "function");
	struct definition *d = NEW(a, struct definition);

	d->arena = a;
	d->function = sql_pl_function_copy(a, f);
	append(log, d);
}

void
gw_functions_drop(struct gw_functions *log, const struct pl_function *f)
{
	for (uint32_t i = 0; i < log->n; i++) {
		struct definition *d = log->entries[i].definition;

		if (&d->function == f) {
			d->dropped = true;
			append(log, d);
			return;
		}
	}
	UNREACHABLE();
}

uint64_t
gw_functions_version(const struct gw_functions *log)
{
	return log->version;
}

uint32_t
gw_functions_mark(const struct gw_functions *log)
{
	return log->n;
}

void
gw_functions_cut(struct gw_functions *log, uint32_t mark)
{
	while (log->n > mark) {
		const struct entry *e = &log->entries[--log->n];

		if (e->is_drop)
			e->definition->dropped = false;
		else
			arena_free(e->definition->arena);
		log->version++;
	}
}

void
gw_functions_commit(struct gw_functions *log)
{
	uint32_t kept = 0;

	if (log->n == log->committed)
		return;
	/* A drop comes after its definition, so it is the last use of it. */
	for (uint32_t i = 0; i < log->n; i++) {
		struct entry e = log->entries[i];

		if (e.is_drop)
			arena_free(e.definition->arena);
		else if (!e.definition->dropped)
			log->entries[kept++] = e;
	}
	log->n = log->committed = kept;
}
