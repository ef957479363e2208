/* Small results of unordered scans.  PostgreSQL returns those in index order or
 * mostly in the order of insertion, and programs come to depend on that.
 * Sorting them by key costs little, and makes the order independent of the
 * nodes. */
#include <stdlib.h>

#include "base/order.h"
#include "gateway/kv/scan_int.h"

#define SMALL_ROWS 1000u

/* Whether the result may still be small; *n is its number of rows so far. A
 * node that does not answer must not hold back the rows of the others. */
static bool
may_be_small(const struct sql_scan *sc, uint32_t *n)
{
	*n = 0;
	for (size_t i = 0; i < sc->n; i++) {
		const struct feed *f = sc->feeds[i];

		if (f->cur.arena && (!f->done || f->ahead.arena))
			return false;
		if (f->missed && f->whom[0].aim.rounds)
			return false;
		*n += f->cur.arena ? f->cur.in->n_rows : 0;
	}
	return *n <= SMALL_ROWS;
}

/* The rows of one node usually arrive in order. */
static bool
is_sorted(const struct small_row *rows, uint32_t n)
{
	for (uint32_t i = 1; i < n; i++)
		if (order_str(&rows[i - 1], &rows[i]) > 0)
			return false;
	return true;
}

static void
sort_rows(struct sql_scan *sc, uint32_t n)
{
	sc->small = NEW_N(sc->arena, struct small_row, n);
	for (size_t i = 0; i < sc->n; i++) {
		const struct page *page = &sc->feeds[i]->cur;

		for (uint32_t k = 0; page->arena && k < page->in->n_rows; k++) {
			const struct cl_row *row = &page->in->rows[k];

			sc->small[sc->n_small++] =
			    (struct small_row){gw_scan_row_order(sc, row->key),
				row, page->filtered};
		}
	}
	if (!is_sorted(sc->small, n))
		qsort(sc->small, n, sizeof *sc->small, order_str);
	sc->size = SIZE_SMALL;
}

struct err *
gw_scan_gather_small(struct sql_scan *sc, struct arena *a)
{
	const struct sql_scan_req *what = sc->what;
	struct err *e = NULL;
	uint32_t n;

	sc->size = SIZE_OTHER;
	if (sc->merges || what->limit || what->program || what->count_only ||
	    gw_waves_remain(sc))
		return NULL;
	while (!e && !(e = gw_scan_turn(sc)) && may_be_small(sc, &n)) {
		if (sc->waiting) {
			e = gw_scan_wait(sc, a);
			continue;
		}
		if (n > 1)
			sort_rows(sc, n);
		break;
	}
	/* The scan's memory goes before the error is read. */
	return e ? err_copy(a, e) : NULL;
}
