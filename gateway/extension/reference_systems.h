/* The initial rows of spatial_ref_sys, which make_reference_systems.c derives
 * from PROJ's database during the build.
 *
 * They are one zstd frame. Its text has a line for each system, in the order of
 * the SRIDs, with tabs between the SRID, the authority, the WKT and the PROJ
 * text. The last two may be empty. */
#ifndef GATEWAY_EXTENSION_REFERENCE_SYSTEMS_H
#define GATEWAY_EXTENSION_REFERENCE_SYSTEMS_H

#include <stddef.h>

extern const unsigned char gw_reference_systems[];
extern const size_t gw_reference_systems_size;

#endif
