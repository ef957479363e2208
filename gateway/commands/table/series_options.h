/* The options of time-series tables in CREATE TABLE and ALTER TABLE. */
#ifndef GATEWAY_COMMANDS_TABLE_SERIES_OPTIONS_H
#define GATEWAY_COMMANDS_TABLE_SERIES_OPTIONS_H

#include "gateway/commands/table/alter.h"

/* Reads the options of a new table whose columns are in `t`, and sets
 * t->series. *key is the declared primary key or NULL, and becomes the series
 * key and the time column. Does nothing without the option series_key. */
struct err *gw_series_define(struct gw_portal *p,
    const struct sql_create_table *ct, struct gw_table_def *t,
    const struct sql_constraint **key);
/* Applies the time-series options of SET (...) or RESET (...). */
gw_alter_binder gw_alter_series_options;

#endif
