#include "expr/fts/stem.h"

#include <libstemmer.h>
#include <pthread.h>
#include <stdio.h>

#include "base/err.h"

static const struct ex_language languages[] = {
#define LANGUAGE(name, words) {name, {words, sizeof words - 1}},
#include "expr/fts/languages.def"
#undef LANGUAGE
};
_Static_assert(sizeof languages / sizeof *languages == EX_LANGUAGES, "count");

/* Longer words are no words of any language, and stay as they are. */
#define STEMMED_MAX 1000
#define RECENT_BITS 15

struct recent {
	uint8_t language; /* index + 1 */
	uint8_t word_len, stem_len;
	bool stop;
	char bytes[28]; /* the word, then the stem */
};

struct cache {
	struct arena *arena;
	struct sb_stemmer *stemmers[EX_LANGUAGES];
	struct recent recent[1u << RECENT_BITS];
};

static _Thread_local struct cache *cache;
static pthread_key_t cache_key;

const struct ex_language *
ex_language_at(size_t n)
{
	return n < EX_LANGUAGES ? &languages[n] : NULL;
}

const struct ex_language *
ex_language(struct str name)
{
	for (size_t i = 0; i < EX_LANGUAGES; i++)
		if (str_eq(name, str_c(languages[i].name)))
			return &languages[i];
	return NULL;
}

bool
ex_is_stop_word(const struct ex_language *l, struct str word)
{
	const char *list = l->stop_words.p;
	size_t low = 0, high = l->stop_words.len;

	while (low < high) {
		size_t from = low + (high - low) / 2, to = from;
		int order;

		while (from > low && list[from - 1] != ' ')
			from--;
		while (list[to] != ' ')
			to++;
		order = str_cmp(str_of(list + from, to - from), word);
		if (!order)
			return true;
		if (order < 0)
			low = to + 1;
		else
			high = from;
	}
	return false;
}

/* Storage nodes stem too, on whichever thread maintains an index, so the cache
 * is freed by a thread destructor. */
static void
free_cache(void *arg)
{
	struct cache *c = arg;

	for (size_t i = 0; i < EX_LANGUAGES; i++)
		sb_stemmer_delete(c->stemmers[i]);
	cache = NULL;
	arena_free(c->arena);
}

__attribute__((constructor)) static void
make_key(void)
{
	ASSERT(pthread_key_create(&cache_key, free_cache) == 0);
}

static void
make_cache(void)
{
	struct arena *a = arena_new(NULL, "stemmers");

	cache = NEW(a, struct cache);
	cache->arena = a;
	ASSERT(pthread_setspecific(cache_key, cache) == 0);
}

static struct str
run_stemmer(size_t language, struct str word)
{
	struct sb_stemmer **s = &cache->stemmers[language];
	const sb_symbol *stem;

	if (!word.len || word.len > STEMMED_MAX || !str_utf8(word, NULL))
		return word;
	if (!*s)
		*s = sb_stemmer_new(languages[language].name, "UTF_8");
	ASSERT(*s);
	stem = sb_stemmer_stem(*s, (const sb_symbol *)word.p, (int)word.len);
	ASSERT(stem);
	if (sb_stemmer_length(*s) <= 0)
		return word;
	return str_of(stem, (size_t)sb_stemmer_length(*s));
}

struct str
ex_stem(const struct ex_language *l, struct str word, bool *stop)
{
	size_t language = (size_t)(l - languages);
	uint32_t h = str_fnv((uint32_t)language, word) * 2654435761u;
	struct recent *r;
	struct str stem;
	bool is_stop;

	if (!cache)
		make_cache();
	r = &cache->recent[h >> (32 - RECENT_BITS)];
	if (r->language == language + 1 &&
	    str_eq(word, str_of(r->bytes, r->word_len))) {
		if (stop)
			*stop = r->stop;
		return str_of(r->bytes + r->word_len, r->stem_len);
	}
	stem = run_stemmer(language, word);
	is_stop = ex_is_stop_word(l, word);
	if (stop)
		*stop = is_stop;
	if (word.len && word.len + stem.len <= sizeof r->bytes) {
		struct recent fresh = {(uint8_t)(language + 1),
		    (uint8_t)word.len, (uint8_t)stem.len, is_stop, {0}};

		memcpy(fresh.bytes, word.p, word.len);
		memcpy(fresh.bytes + word.len, stem.p, stem.len);
		*r = fresh;
	}
	return stem;
}

/* The library reports no version. Its list of algorithms and its stems of words
 * that releases treat differently stand in for one. */
const char *
ex_stem_version(void)
{
	static const char *const probes[] = {"added", "evening", "universal",
	    "biologist", "organization", "emergency", "generously", "skies",
	    "haeuser", "lehrerinnen", "lichamelijke", "ambiguës", "divano",
	    "acción", "informacion", "țările", "ёлками", "öppenhetens"};
	static _Thread_local char version[24];
	uint32_t h = 0;

	if (version[0])
		return version;
	for (const char **name = sb_stemmer_list(); *name; name++)
		h = str_fnv(h, str_c(*name));
	for (size_t i = 0; i < EX_LANGUAGES; i++)
		for (size_t j = 0; j < sizeof probes / sizeof *probes; j++)
			h = str_fnv(
			    h, ex_stem(&languages[i], str_c(probes[j]), NULL));
	(void)snprintf(version, sizeof version, "snowball-%08x", (unsigned)h);
	return version;
}
