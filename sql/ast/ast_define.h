/* Trees of the statements about operators, casts, event triggers, collations,
 * text search objects, publications and subscriptions. */
#ifndef SQL_AST_AST_DEFINE_H
#define SQL_AST_AST_DEFINE_H

#include "sql/ast/ast_routine.h"

enum sql_define_kind {
	SQL_DEF_OPERATOR,
	SQL_DEF_CAST,
	SQL_DEF_EVENT_TRIGGER,
	SQL_DEF_COLLATION,
	SQL_DEF_TS_CONFIG,
	SQL_DEF_TS_DICTIONARY,
	SQL_DEF_PUBLICATION,
	SQL_DEF_SUBSCRIPTION,
	SQL_DEF_LARGE_OBJECT, /* its name is its OID */
	/* Users cannot create the following kinds, so only DROP has a tree. */
	SQL_DEF_DROP_ONLY,
	SQL_DEF_ACCESS_METHOD = SQL_DEF_DROP_ONLY,
	SQL_DEF_CONVERSION,
	SQL_DEF_FOREIGN_TABLE,
	SQL_DEF_LANGUAGE,
	SQL_DEF_OPCLASS,
	SQL_DEF_OPFAMILY,
	SQL_DEF_RULE,
	SQL_DEF_SERVER,
	SQL_DEF_TABLESPACE,
	SQL_DEF_TRANSFORM,
	SQL_DEF_TS_PARSER,
	SQL_DEF_TS_TEMPLATE,
	SQL_DEF_USER_MAPPING,
	SQL_DEF_WRAPPER,
	SQL_DEF_KINDS
};

enum sql_define_action {
	SQL_DEFINE_CREATE,
	SQL_DEFINE_ALTER, /* a form of ALTER that only this kind has */
	SQL_DEFINE_DROP,
	SQL_DEFINE_COMMENT, /* text, which may be NULL */
	SQL_DEFINE_RENAME,  /* text */
	SQL_DEFINE_SCHEMA,  /* text */
	SQL_DEFINE_OWNER    /* text, special */
};

struct sql_define_object {
	/* For a rule, this is its table; for a transform, its language; for a
	 * user mapping, its server. A cast has no name. */
	struct sql_name name;
	/* The operands of an operator (NULL for NONE), the source and target of
	 * a cast, or the type of a transform. */
	const struct sql_typename *types[2];
	const char *word; /* a rule's name, or an operator class's method */
};

/* ALTER TEXT SEARCH CONFIGURATION ... MAPPING */
struct sql_ts_mapping {
	enum {
		SQL_MAPPING_ADD,
		SQL_MAPPING_ALTER,
		SQL_MAPPING_REPLACE, /* the first dictionary with the second */
		SQL_MAPPING_DROP
	} action;
	bool if_exists;
	const char **tokens; /* none: all token types */
	struct sql_name *dictionaries;
	uint32_t n_tokens, n_dictionaries;
};

/* A table or a schema in CREATE or ALTER PUBLICATION. */
struct sql_published {
	bool is_schema;
	struct sql_name name; /* name.name is NULL for CURRENT_SCHEMA */
	bool only;
	const char **columns;
	uint32_t n_columns;
	struct sql_expr *filter;
};

/* The clauses of a statement on a publication or a subscription. */
struct sql_replication {
	enum sql_replication_form {
		SQL_REPLICATION_OPTIONS,
		/* These change the tables, or a subscription's publications. */
		SQL_REPLICATION_ADD,
		SQL_REPLICATION_DROP,
		SQL_REPLICATION_SET,
		SQL_REPLICATION_CONNECTION,
		SQL_REPLICATION_REFRESH,
		SQL_REPLICATION_ENABLE,
		SQL_REPLICATION_SKIP
	} form;
	struct sql_options options;
	bool all_tables;
	struct sql_published *objects;
	uint32_t n_objects;
	const char *conninfo;
	const char **publications;
	uint32_t n_publications;
};

struct sql_define {
	enum sql_define_kind kind;
	enum sql_define_action action;
	const char *tag;
	struct sql_define_object *objects; /* only DROP has several */
	uint32_t n_objects;
	bool if_exists; /* CREATE: IF NOT EXISTS */
	bool cascade;
	const char *text;
	bool special; /* the owner is current_user or its like */
	struct sql_attribute *attributes;
	uint32_t n_attributes;

	struct sql_signature function; /* of a cast or an event trigger */
	char context, method;          /* as in pg_cast */
	const char *event;
	struct sql_options filters; /* WHEN: each is a list of strings */
	char enabled;               /* as in pg_event_trigger */
	struct sql_ts_mapping mapping;
	struct sql_replication replication;
};

#endif
