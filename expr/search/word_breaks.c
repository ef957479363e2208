#include "expr/search/word_breaks.h"

#include "base/guard.h"
#include "base/memory.h"
#include "base/sandbox.h"

/* What ICU's dictionaries allocate for each byte of text, roughly. */
#define ICU_BYTES   12u
#define LARGE_BYTES (1u << 20)

static size_t
bitmap_bytes(struct str text)
{
	return text.len / 8 + 1;
}

/* The reply is the bitmap, or empty if ICU fails. */
static void
find_breaks(struct arena *a, struct str text, struct buf *reply)
{
	uint8_t *bits = arena_alloc(a, bitmap_bytes(text));
	UErrorCode status = U_ZERO_ERROR;
	UBreakIterator *breaks = ubrk_open(UBRK_WORD, "", NULL, 0, &status);
	UText *units = utext_openUTF8(NULL, text.p, (int64_t)text.len, &status);
	int32_t at;

	if (U_SUCCESS(status))
		ubrk_setUText(breaks, units, &status);
	while (U_SUCCESS(status) && (at = ubrk_next(breaks)) != UBRK_DONE)
		bits[at / 8] |= (uint8_t)(1u << at % 8);
	utext_close(units);
	ubrk_close(breaks);
	if (U_SUCCESS(status))
		buf_put(reply, bits, bitmap_bytes(text));
}

const uint8_t *
ex_word_breaks(struct arena *a, struct str text, UErrorCode *status)
{
	struct str bits = STR_NONE;
	struct err *e;

	if (text.len >= LARGE_BYTES && !memory_take(ICU_BYTES * text.len))
		guard_allocation_failed(ICU_BYTES * text.len);
	e = sandbox_call_cancellable(a, find_breaks, text, &bits);
	if (e)
		guard_fail(e);
	if (e || bits.len != bitmap_bytes(text))
		*status = U_MEMORY_ALLOCATION_ERROR;
	return (const uint8_t *)bits.p;
}
