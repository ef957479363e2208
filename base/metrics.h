/* Metrics: counters, gauges and histograms, listed once in base/metrics.def
 * (name, kind, unit, one sentence).  Each thread counts into its own block with
 * plain adds; a scrape sums the blocks. */
#ifndef BASE_METRICS_H
#define BASE_METRICS_H

#include "base/buf.h"

enum metric {
#define METRIC(id, kind, name, help) id,
#include "base/metrics.def"
#undef METRIC
	METRIC_COUNT
};

void metric_add(enum metric m, uint64_t n);
#define metric_inc(m) metric_add((m), 1)
/* GAUGE: sets this thread's share. VALUE, TOTAL and TIME_TOTAL: sets it for the
 * process. */
void metric_set(enum metric m, int64_t v);
void metric_move(enum metric m, int64_t d); /* gauge up or down */
/* Histogram of microseconds: powers of two from 1 us to 64 s. */
void metric_time(enum metric m, uint64_t us);
/* BY_MEMBER: the value of one member, of the whole process. */
void metric_set_member(enum metric m, uint32_t member, int64_t v);
/* BY_CLASS: counts one error with this SQLSTATE. */
void metric_count_sqlstate(enum metric m, const char *sqlstate);
/* BY_OBJECT: records an event of this table or index at that time. A metric
 * keeps only the most recent objects. */
#define METRIC_OBJECTS_MAX 16u
void metric_note_object(enum metric m, uint64_t wall_us, struct str database,
    struct str schema, struct str name);
/* RANKING: replaces all series by the METRIC_OBJECTS_MAX highest of `items`,
 * which it changes. Items with equal labels add up. */
struct metric_ranked {
	struct str database, schema, name;
	struct str index, shard; /* no label if empty */
	double value;
};
void metric_set_ranking(enum metric m, struct metric_ranked *items, size_t n);
/* PEAK: raises the highest value seen. */
void metric_peak(enum metric m, uint64_t v);
/* Sum over threads (PEAK: the highest; HISTOGRAM: how many values; BY_MEMBER:
 * 0). */
uint64_t metric_total(enum metric m);
/* HISTOGRAM: the sum of its values, in microseconds. */
uint64_t metric_time_total(enum metric m);
/* Prometheus text format 0.0.4. */
void metrics_print(struct buf *out);
enum metrics_form {
	/* Appends the former names of renamed metrics. These break Prometheus's
	 * naming rules, so `promtool check metrics` objects to them. */
	METRICS_DEPRECATED = 1 << 0,
	/* A RANKING has only its highest value, without labels. */
	METRICS_ANONYMOUS = 1 << 1
};
/* The same with a set of these flags. */
void metrics_print_as(struct buf *out, unsigned form);

#endif
