/* What a subscription asks of its publisher, which is PostgreSQL 15 or newer or
 * another cluster. Results and errors are in `a`. */
#ifndef GATEWAY_REPLICATION_PUBLISHER_H
#define GATEWAY_REPLICATION_PUBLISHER_H

#include "gateway/replication/client.h"

struct err *gw_publisher_connect(struct gw_client *l, struct arena *a,
    const struct cl_catalog *c, const struct cl_subscription *s);
/* Rows of one column: the publications that the publisher lacks. */
struct err *gw_publisher_missing(struct gw_client *l, struct arena *a,
    const struct cl_subscription *s, struct gw_client_rows *out);
/* Rows of schema, name and OID: the published tables. */
struct err *gw_publisher_tables(struct gw_client *l, struct arena *a,
    const struct cl_subscription *s, struct gw_client_rows *out);
/* Whether a subscription of the publisher writes one of those tables. */
struct err *gw_publisher_receives(struct gw_client *l, struct arena *a,
    const struct cl_subscription *s, bool *out);
struct err *gw_publisher_create_slot(
    struct gw_client *l, struct arena *a, struct str name);
/* Waits until no connection uses the slot. */
struct err *gw_publisher_drop_slot(
    struct gw_client *l, struct arena *a, struct str name);

/* Begins a transaction that sees exactly the commits below *lsn. It needs a
 * temporary slot with this name. */
struct err *gw_publisher_begin_snapshot(
    struct gw_client *l, struct arena *a, struct str slot, uint64_t *lsn);
/* Starts to copy a table's published rows in COPY's text format. *columns is
 * their quoted list in parentheses. */
struct err *gw_publisher_copy(struct gw_client *l, struct arena *a,
    const struct cl_subscription *s, struct str schema, struct str table,
    const char **columns);
/* Starts the stream of the commits from `lsn` on. */
struct err *gw_publisher_start(struct gw_client *l, struct arena *a,
    const struct cl_subscription *s, uint64_t lsn);

/* Quotes a name whatever the settings are. `schema` may be empty. */
const char *gw_quoted_name(struct arena *a, struct str schema, struct str name);

#endif
