/* btree_gin: scalar operator classes for gin. */
#include "expr/extension/extension.h"
#include "expr/inverted/opclass.h"

static const struct ex_opclass opclasses[] = {
    {2030200, "bit_ops", EX_GIN, EX_BIT, .is_default = true},
    {2030201, "bool_ops", EX_GIN, EX_BOOL, .is_default = true},
    {2030202, "bpchar_ops", EX_GIN, EX_BPCHAR, .is_default = true},
    {2030203, "bytea_ops", EX_GIN, EX_BYTEA, .is_default = true},
    {2030204, "char_ops", EX_GIN, EX_CHAR, .is_default = true},
    {2030205, "cidr_ops", EX_GIN, EX_CIDR, .is_default = true},
    {2030206, "date_ops", EX_GIN, EX_DATE, .is_default = true},
    {2030207, "enum_ops", EX_GIN, EX_ANYENUM, .is_default = true},
    {2030208, "float4_ops", EX_GIN, EX_FLOAT4, .is_default = true},
    {2030209, "float8_ops", EX_GIN, EX_FLOAT8, .is_default = true},
    {2030210, "inet_ops", EX_GIN, EX_INET, .is_default = true},
    {2030211, "int2_ops", EX_GIN, EX_INT2, .is_default = true},
    {2030212, "int4_ops", EX_GIN, EX_INT4, .is_default = true},
    {2030213, "int8_ops", EX_GIN, EX_INT8, .is_default = true},
    {2030214, "interval_ops", EX_GIN, EX_INTERVAL, .is_default = true},
    {2030215, "macaddr_ops", EX_GIN, EX_MACADDR, .is_default = true},
    {2030216, "macaddr8_ops", EX_GIN, EX_MACADDR8, .is_default = true},
    {2030217, "money_ops", EX_GIN, EX_MONEY, .is_default = true},
    {2030218, "name_ops", EX_GIN, EX_NAME, .is_default = true},
    {2030219, "numeric_ops", EX_GIN, EX_NUMERIC, .is_default = true},
    {2030220, "oid_ops", EX_GIN, EX_OID, .is_default = true},
    {2030221, "text_ops", EX_GIN, EX_TEXT, .is_default = true},
    {2030222, "time_ops", EX_GIN, EX_TIME, .is_default = true},
    {2030223, "timestamp_ops", EX_GIN, EX_TIMESTAMP, .is_default = true},
    {2030224, "timestamptz_ops", EX_GIN, EX_TIMESTAMPTZ, .is_default = true},
    {2030225, "timetz_ops", EX_GIN, EX_TIMETZ, .is_default = true},
    {2030226, "uuid_ops", EX_GIN, EX_UUID, .is_default = true},
    {2030227, "varbit_ops", EX_GIN, EX_VARBIT, .is_default = true},
    {2030228, "varchar_ops", EX_GIN, EX_VARCHAR, .is_default = true},
};

EX_EXTENSION(btree_gin, .name = "btree_gin", .version = "1.3",
    .comment = "scalar columns in gin indexes", EX_WITH(opclasses));
