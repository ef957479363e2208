/* Which commands fire event triggers. */
#ifndef SQL_AST_EVENT_TAG_H
#define SQL_AST_EVENT_TAG_H

#include "sql/ast/ast.h"

enum sql_tag_events {
	SQL_TAG_UNKNOWN, /* it is no command tag of PostgreSQL */
	SQL_TAG_SILENT,
	SQL_TAG_FIRES,   /* all events but table_rewrite */
	SQL_TAG_REWRITES /* all events */
};

/* The tag is in upper case. */
enum sql_tag_events sql_tag_events(const char *tag);
bool sql_fires_events(const struct sql_stmt *s);

#endif
