/* The type xml. A value is its text in UTF-8, as it was given, and that is also
 * its row form. */
#ifndef EXPR_XML_XML_H
#define EXPR_XML_XML_H

#include "expr/func.h"

#define EX_XML       142u
#define EX_XML_ARRAY 143u

static inline bool
ex_is_xml_type(uint32_t type)
{
	return type == EX_XML || type == EX_XML_ARRAY;
}

#define EX_NOT_AN_XML_DOCUMENT     "2200L"
#define EX_INVALID_XML_DOCUMENT    "2200M"
#define EX_INVALID_XML_CONTENT     "2200N"
#define EX_INVALID_XML_COMMENT     "2200S"
#define EX_INVALID_XML_INSTRUCTION "2200T"

/* The functions behind the SQL/XML syntax. The binder calls them directly. */
enum {
	EX_FN_XML_VALUE = 2100000, /* (any value, escape it) */
	EX_FN_XML_VALUE_STABLE,
	EX_FN_XML_CONCAT,
	/* (number of attributes, name, {name, value}..., content...) */
	EX_FN_XML_ELEMENT,
	EX_FN_XML_FOREST,    /* ({name, content}...) */
	EX_FN_XML_PARSE,     /* (as document, text) */
	EX_FN_XML_PI,        /* (target [, text]) */
	EX_FN_XML_ROOT,      /* (xml, version, enum ex_xml_standalone) */
	EX_FN_XML_SERIALIZE, /* (as document, xml) */
	EX_FN_XML_IS_DOCUMENT,
	EX_FN_XML_TABLE,
	EX_FN_XML_INDENT = 1063211 /* as EX_FN_XML_SERIALIZE */
};

/* Applies xmloption to a value of any type from ex_recv, which has no session.
 */
struct err *ex_xml_check_received(
    struct arena *a, const struct ex_env *env, struct val v);

/* ---- declarations ---- */

enum ex_xml_standalone {
	EX_XML_STANDALONE_YES,
	EX_XML_STANDALONE_NO,
	EX_XML_STANDALONE_NONE,
	EX_XML_STANDALONE_UNCHANGED /* only as an argument of XMLROOT */
};

/* A value, divided after its XML declaration. */
struct ex_xml_parts {
	struct str version, encoding; /* p is NULL if there is none */
	enum ex_xml_standalone standalone;
	struct str body;
	/* What is wrong with the declaration, which is then part of the body.
	 */
	const char *problem;
};
struct ex_xml_parts ex_xml_split(struct str text);
/* Appends the parts, without a declaration that would only state defaults. */
void ex_xml_join(struct buf *b, const struct ex_xml_parts *x);
/* Appends the text form. It declares `encoding`, unless that is NULL. */
void ex_xml_output(struct buf *b, struct str text, const char *encoding);

/* A concatenation in progress; zero at first. */
struct ex_xml_concat {
	struct ex_xml_parts common;
	struct buf body;
};
void ex_xml_concat_add(
    struct ex_xml_concat *c, struct arena *a, struct str text);
/* Leaves *out as it is if nothing was added. */
void ex_xml_concat_finish(
    const struct ex_xml_concat *c, struct arena *a, struct val *out);

/* ---- from SQL to XML ---- */

/* Maps an identifier to an XML name. With `fully`, for the names of columns and
 * tables, all colons and a leading "xml" are escaped too. */
const char *ex_xml_name(struct arena *a, const char *identifier, bool fully);
void ex_xml_escape(struct buf *b, struct str text);
void ex_xml_put_attribute(struct buf *b, struct str name, struct str value);
/* Appends a value that is not NULL, in the lexical form of XML Schema. */
struct err *ex_xml_put_value(
    const struct ex_ctx *ctx, struct buf *b, struct val v, bool escape);
/* Whether a session parameter has the value; false without a session. */
bool ex_xml_setting_is(struct arena *a, const struct ex_env *env,
    const char *name, const char *value);

/* ---- XMLTABLE ---- */

struct ex_xml_table_column {
	uint32_t domain;
	bool ordinality, not_null;
};

/* The function of one XMLTABLE. Its call has a shape and these arguments: the
 * document, the row path, each namespace's URI, then each column's path and
 * default. It evaluates all but the first itself, when it needs them. */
struct ex_xml_table {
	struct ex_func func;
	const char *const *prefixes;
	uint32_t n_namespaces;
	struct ex_xml_table_column *columns;
};
extern const struct ex_func ex_xml_table_func;

#endif
