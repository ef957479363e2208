/* How a node follows ALTER SYSTEM and its configuration file
 * (doc/internals/settings.md). For the programs; the simulator sets st_conf. */
#ifndef STORAGE_SETTINGS_H
#define STORAGE_SETTINGS_H

#include "storage/node.h"

/* Applies the stored values that the node has saved in `dir`, as far as they
 * suit this machine. Call it before the options are read. It cannot fail. */
void st_settings_load(const struct conf *c, const char *dir);
/* Makes the node follow `c`. Call it before the node's loop runs. */
void st_settings_attach(struct st_node *n, const struct conf *c);

/* Reads the options of cluster/node_options.h. */
void st_conf_read_shared(const struct conf *c, struct st_conf *out);

/* ---- for the node ---- */

struct st_request;

/* Takes the stored values of the present catalog, and starts the fiber that
 * saves them. Call it before background work reads st_conf. */
void st_settings_start(struct st_node *n);
/* Reads a switch among the options; false in a node without options. */
bool st_settings_switch(const struct st_node *n, const char *name);
/* Serves OPTIONS_GET. */
struct err *st_settings_serve(struct st_request *r, void *msg);

#endif
