/* The utility statements, system relations and system functions of a gateway.
 * All layers contribute to them, so they are put together here, at the top. */
#ifndef GATEWAY_BUILTIN_H
#define GATEWAY_BUILTIN_H

/* For gw_worker_new. A program that names it also gets the relations and
 * functions of builtin.def, which are registered before main. */
extern const struct gw_commands gw_builtin_commands;

#endif
