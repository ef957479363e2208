/* Requests to libxml2: text goes in and text comes out. No object of the
 * library outlives a request. */
#ifndef EXPR_XML_REQUEST_H
#define EXPR_XML_REQUEST_H

#include "expr/xml/xml.h"

enum ex_xml_task {
	EX_XML_CHECK_CONTENT,
	EX_XML_CHECK_DOCUMENT,
	EX_XML_EXISTS, /* one item if the path selects anything */
	EX_XML_SELECT, /* one item for each node, or for a scalar result */
	EX_XML_ROWS,   /* for each node, one item for each column */
	/* One item: the document, or the children of its root, indented. */
	EX_XML_INDENT_DOCUMENT,
	EX_XML_INDENT_CHILDREN
};

struct ex_xml_column {
	struct str path; /* empty: the item is NULL */
	bool is_xml, is_number;
};

struct ex_xml_request {
	enum ex_xml_task task;
	struct str text, path;
	struct str *namespaces; /* pairs of a prefix and a URI */
	uint32_t n_namespaces;
	struct ex_xml_column *columns;
	uint32_t n_columns;
};

/* Runs in a guard, and may yield. The items are in `a`. */
struct err *ex_xml_run(
    struct arena *a, const struct ex_xml_request *r, struct cur *items);

/* Whether a DOCTYPE follows the leading comments and instructions. */
bool ex_xml_has_doctype(const char *s);

/* An item is its length plus one, or 0 for NULL, and then its bytes. */
static inline struct val
ex_xml_next_item(struct cur *items)
{
	uint64_t n = cur_varint(items);

	return n ? val_str(EX_XML, cur_bytes(items, n - 1)) : val_null(EX_XML);
}

#endif
