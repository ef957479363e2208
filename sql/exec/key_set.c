#include "sql/exec/key_set.h"

#include "sql/exec/exec_int.h"
#include "sql/exec/spill/sorter.h"
#include "sql/exec/spill/store.h"

#define INDEX_STEP 256u /* keys of the run for each entry of the index */

struct sql_key_set {
	struct sql_exec *x;
	struct arena *arena; /* of `keys`, later of `index` */
	struct map *keys;    /* NULL: they have gone to the sorter */
	struct sql_sorter *sorter;
	struct sql_store *run;
	struct sql_reader *reader;
	struct str *index;
	uint32_t n_index, index_cap;
};

static const struct val no_values;

struct sql_key_set *
sql_key_set_new(struct sql_exec *x)
{
	struct sql_key_set *s = NEW(x->work, struct sql_key_set);

	s->x = x;
	s->arena = arena_new(x->work, "key set");
	s->keys = map_new(s->arena);
	return s;
}

static struct err *
begin_sort(struct sql_key_set *s)
{
	struct str key;
	size_t at = 0;
	void *value;

	s->sorter = sql_sorter_new(s->x, 0, 0);
	while (map_next(s->keys, &at, &key, &value))
		TRY(sql_sorter_add(s->sorter, key, &no_values));
	arena_reset(s->arena);
	s->keys = NULL;
	return NULL;
}

struct err *
sql_key_set_add(struct sql_key_set *s, struct str key)
{
	struct sql_temp *temp = sql_temp_of(s->x);

	ASSERT(!s->run);
	if (!s->keys)
		return sql_sorter_add(s->sorter, key, &no_values);
	map_put(s->keys, key, s);
	if (!sql_temp_should_spill(temp, arena_bytes(s->arena)))
		return sql_temp_check(temp, s->arena);
	return begin_sort(s);
}

struct err *
sql_key_set_next(struct sql_key_set *s, struct str *key)
{
	struct val *row;

	if (s->keys)
		TRY(begin_sort(s));
	*key = STR_NONE;
	return sql_sorter_next(s->sorter, key, &row);
}

static struct err *
write_run(struct sql_key_set *s)
{
	struct val *row;
	struct str key;

	s->run = sql_store_on_disk(sql_temp_of(s->x), s->x->work, 0);
	s->reader = sql_reader_new(s->run);
	for (;;) {
		TRY(sql_sorter_next(s->sorter, &key, &row));
		if (!row)
			break;
		if (sql_store_count(s->run) % INDEX_STEP == 0) {
			s->index = arena_more(s->arena, s->index, s->n_index,
			    &s->index_cap, sizeof *s->index);
			s->index[s->n_index++] = arena_str(s->arena, key);
			TRY(sql_work_check(s->x));
		}
		TRY(sql_store_add_bytes(s->run, key));
	}
	sql_sorter_free(s->sorter);
	s->sorter = NULL;
	return NULL;
}

/* Compares the key at a position of the run with `key`. */
static struct err *
compare_at(struct sql_key_set *s, uint64_t at, struct str key, int *out)
{
	struct str found;

	if (at % INDEX_STEP == 0) {
		found = s->index[at / INDEX_STEP];
	} else {
		sql_reader_seek(s->reader, at);
		TRY(sql_reader_bytes(s->reader, &found));
	}
	*out = str_cmp(found, key);
	return NULL;
}

struct err *
sql_key_set_has(struct sql_key_set *s, struct str key, bool *out)
{
	uint64_t low = 0, high;
	int order = 1;

	*out = s->keys && map_get(s->keys, key);
	if (s->keys)
		return NULL;
	if (!s->run)
		TRY(write_run(s));
	for (high = sql_store_count(s->run); low < high && order != 0;) {
		uint64_t middle = low + (high - low) / 2;
		uint64_t indexed = middle - middle % INDEX_STEP;

		/* The index answers without a read. */
		middle = indexed >= low ? indexed : middle;
		TRY(compare_at(s, middle, key, &order));
		if (order < 0)
			low = middle + 1;
		else
			high = middle;
	}
	*out = order == 0;
	return NULL;
}
