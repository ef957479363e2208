/* The index entries of committed parts that are not applied yet
 * (rows/unapplied.h). The first scan that needs a part's entries derives them,
 * and the node keeps them for a short while. */
#ifndef STORAGE_READ_SCAN_UNAPPLIED_H
#define STORAGE_READ_SCAN_UNAPPLIED_H

#include "storage/read/scan_int.h"

/* Adds the entries that the open scan needs to `u`. They stay until
 * st_scan_unapplied_release. It yields. Returns false if the scan has to wait
 * for the parts instead: an entry cannot be derived, or they take too much
 * memory. */
bool st_scan_unapplied(struct st_scan *s, struct st_unapplied *u);
void st_scan_unapplied_release(struct st_scan *s);
/* After a scan by an index: starts to derive the entries of the large
 * transactions in its groups, so that they are ready when those commit. */
void st_scan_unapplied_ahead(
    const struct st_scan *s, const struct st_serving *on);
/* Frees the entries that no scan has used lately. */
void st_scan_unapplied_expire(struct st_node *n);

#endif
