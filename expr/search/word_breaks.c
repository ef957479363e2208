#include "expr/search/word_breaks.h"

#include "base/guard.h"
#include "base/guard_offload.h"
#include "base/memory.h"

/* What ICU's dictionaries allocate for each byte of text, roughly. */
#define ICU_BYTES  12u
#define COPY_BYTES (1u << 20)

struct search {
	struct str text;
	UBreakIterator *breaks;
	uint8_t *bits;
	UErrorCode status;
};

static void
find_breaks(void *arg, const atomic_bool *abandoned)
{
	struct search *s = arg;
	UText *text =
	    utext_openUTF8(NULL, s->text.p, (int64_t)s->text.len, &s->status);
	int32_t at;

	if (U_SUCCESS(s->status))
		ubrk_setUText(s->breaks, text, &s->status);
	while (U_SUCCESS(s->status) && !atomic_load(abandoned) &&
	       (at = ubrk_next(s->breaks)) != UBRK_DONE)
		s->bits[at / 8] |= (uint8_t)(1u << at % 8);
	utext_close(text);
}

static void
close_iterator(void *arg)
{
	const struct search *s = arg;

	if (s->breaks)
		ubrk_close(s->breaks);
}

static void
free_arena(void *own)
{
	arena_free(own);
}

static struct str
copy_text(struct arena *a, struct str text)
{
	char *to = arena_alloc_raw(a, text.len);

	for (size_t at = 0; at < text.len; at += COPY_BYTES) {
		guard_poll();
		memcpy(to + at, text.p + at,
		    text.len - at < COPY_BYTES ? text.len - at : COPY_BYTES);
	}
	return str_of(to, text.len);
}

const uint8_t *
ex_word_breaks(struct arena *a, const UBreakIterator *model, struct str text,
    UErrorCode *status)
{
	static atomic_int n_abandoned;
	size_t size = text.len / 8 + 1;
	uint8_t *bits = arena_alloc_raw(a, size);
	struct guard_undo undo;
	struct arena *own;
	struct search *s;

	if (text.len >= COPY_BYTES && !memory_take(ICU_BYTES * text.len))
		guard_allocation_failed(ICU_BYTES * text.len);
	own = arena_new(NULL, "word breaks");
	guard_undo_push(&undo, free_arena, own);
	s = NEW(own, struct search);
	s->text = copy_text(own, text);
	s->bits = arena_alloc(own, size);
	arena_cleanup(own, close_iterator, s);
	s->breaks = ubrk_clone(model, &s->status);
	guard_undo_pop(&undo);
	guard_offload_owned(&n_abandoned, own, find_breaks, s);
	memcpy(bits, s->bits, size);
	*status = s->status;
	arena_free(own);
	return bits;
}
