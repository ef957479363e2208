/* The relations of pg_catalog that describe kinds of object which skaidb does
 * not have. Tools read and join them, so they exist without rows. */
#include "gateway/system/relation.h"

static const struct gw_relation relations[] = {
    {GW_TABLE(2602, "pg_amop", 10017, 10016),
	.columns = "oid oid!, amopfamily oid!, amoplefttype oid!, "
		   "amoprighttype oid!, amopstrategy int2!, "
		   "amoppurpose char!, amopopr oid!, amopmethod oid!, "
		   "amopsortfamily oid!"},
    {GW_TABLE(2603, "pg_amproc", 10019, 10018),
	.columns = "oid oid!, amprocfamily oid!, amproclefttype oid!, "
		   "amprocrighttype oid!, amprocnum int2!, amproc regproc!"},
    {GW_TABLE(2607, "pg_conversion", 10049, 10048),
	.columns = "oid oid!, conname name!, connamespace oid!, "
		   "conowner oid!, conforencoding int4!, "
		   "contoencoding int4!, conproc regproc!, condefault bool!"},
    {GW_TABLE(2328, "pg_foreign_data_wrapper", 10076, 10075),
	.columns = "oid oid!, fdwname name!, fdwowner oid!, fdwhandler oid!, "
		   "fdwvalidator oid!, fdwacl aclitem[], fdwoptions text[]"},
    {GW_TABLE(1417, "pg_foreign_server", 10078, 10077),
	.columns = "oid oid!, srvname name!, srvowner oid!, srvfdw oid!, "
		   "srvtype text, srvversion text, srvacl aclitem[], "
		   "srvoptions text[]"},
    {GW_TABLE(3118, "pg_foreign_table", 10082, 10081),
	.columns = "ftrelid oid!, ftserver oid!, ftoptions text[]"},
    {GW_TABLE(6243, "pg_parameter_acl", 10097, 10096), .shared = true,
	.columns = "oid oid!, parname text!, paracl aclitem[]"},
    {GW_TABLE(6000, "pg_replication_origin", 10086, 10085), .shared = true,
	.columns = "roident oid!, roname text!"},
    {GW_TABLE(3596, "pg_seclabel", 10092, 10091),
	.columns = "objoid oid!, classoid oid!, objsubid int4!, "
		   "provider text!, label text!"},
    {GW_TABLE(3592, "pg_shseclabel", 4066, 10093), .shared = true,
	.columns = "objoid oid!, classoid oid!, provider text!, label text!"},
    {GW_TABLE(2619, "pg_statistic", 10029, 10028), .restricted = true,
	.columns = "starelid oid!, staattnum int2!, stainherit bool!, "
		   "stanullfrac float4!, stawidth int4!, "
		   "stadistinct float4!, stakind1 int2!, stakind2 int2!, "
		   "stakind3 int2!, stakind4 int2!, stakind5 int2!, "
		   "staop1 oid!, staop2 oid!, staop3 oid!, staop4 oid!, "
		   "staop5 oid!, stacoll1 oid!, stacoll2 oid!, "
		   "stacoll3 oid!, stacoll4 oid!, stacoll5 oid!, "
		   "stanumbers1 float4[], stanumbers2 float4[], "
		   "stanumbers3 float4[], stanumbers4 float4[], "
		   "stanumbers5 float4[], stavalues1 anyarray, "
		   "stavalues2 anyarray, stavalues3 anyarray, "
		   "stavalues4 anyarray, stavalues5 anyarray"},
    {GW_TABLE(3576, "pg_transform", 10103, 10102),
	.columns = "oid oid!, trftype oid!, trflang oid!, "
		   "trffromsql regproc!, trftosql regproc!"},
    {GW_TABLE(1418, "pg_user_mapping", 10080, 10079), .restricted = true,
	.columns = "oid oid!, umuser oid!, umserver oid!, umoptions text[]"},
};
GW_RELATIONS(empty);
