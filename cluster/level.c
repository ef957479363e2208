#include "cluster/level.h"

#include "base/order.h"
#include "cluster/feature.h"
#include "cluster/needs.h"

/* The types and the immutable functions of feature levels 1 and 2, sorted. */
static const uint32_t old_types[] = {16, 17, 18, 19, 20, 21, 23, 25, 26, 114,
    700, 701, 705, 1042, 1043, 1082, 1083, 1114, 1184, 1186, 1700, 2205, 2249,
    2278, 2950, 3802};
static const uint32_t old_functions[] = {56, 57, 60, 61, 62, 63, 64, 65, 66, 67,
    70, 72, 73, 74, 77, 78, 79, 84, 141, 144, 145, 146, 147, 148, 149, 150, 151,
    152, 153, 154, 155, 156, 157, 158, 159, 160, 161, 162, 163, 164, 165, 166,
    167, 168, 169, 170, 171, 172, 173, 176, 177, 178, 179, 180, 181, 182, 183,
    184, 185, 202, 203, 204, 205, 206, 207, 212, 213, 216, 217, 218, 219, 220,
    221, 230, 231, 232, 233, 235, 236, 237, 238, 240, 241, 242, 243, 244, 245,
    247, 248, 249, 250, 251, 252, 279, 280, 281, 282, 283, 284, 285, 286, 287,
    288, 289, 290, 291, 292, 293, 294, 295, 296, 297, 298, 299, 300, 301, 302,
    303, 304, 305, 306, 307, 308, 309, 310, 311, 312, 313, 314, 316, 317, 318,
    319, 320, 401, 406, 407, 408, 409, 438, 440, 462, 463, 464, 465, 466, 467,
    468, 469, 470, 471, 472, 474, 475, 476, 477, 478, 479, 480, 481, 482, 483,
    652, 653, 655, 656, 657, 658, 659, 714, 716, 717, 720, 721, 722, 723, 724,
    740, 741, 742, 743, 754, 837, 838, 839, 840, 841, 849, 850, 851, 852, 853,
    854, 855, 856, 857, 858, 859, 860, 868, 870, 871, 872, 873, 874, 875, 876,
    877, 878, 879, 880, 881, 882, 883, 884, 885, 936, 937, 940, 941, 942, 943,
    944, 945, 946, 947, 948, 1026, 1048, 1049, 1050, 1051, 1052, 1053, 1086,
    1087, 1088, 1089, 1090, 1091, 1102, 1103, 1104, 1105, 1106, 1140, 1141,
    1142, 1145, 1152, 1153, 1154, 1155, 1156, 1157, 1158, 1159, 1162, 1163,
    1164, 1165, 1166, 1167, 1168, 1169, 1170, 1172, 1175, 1188, 1194, 1218,
    1230, 1238, 1239, 1240, 1241, 1246, 1251, 1252, 1253, 1254, 1256, 1257,
    1258, 1272, 1274, 1275, 1276, 1277, 1278, 1279, 1280, 1281, 1282, 1283,
    1287, 1288, 1289, 1295, 1296, 1316, 1317, 1318, 1326, 1340, 1341, 1342,
    1343, 1344, 1345, 1346, 1347, 1367, 1368, 1369, 1370, 1372, 1373, 1374,
    1375, 1376, 1381, 1384, 1385, 1389, 1390, 1394, 1395, 1396, 1397, 1398,
    1400, 1401, 1404, 1405, 1419, 1481, 1569, 1570, 1600, 1601, 1602, 1603,
    1604, 1605, 1606, 1607, 1608, 1609, 1610, 1618, 1620, 1621, 1622, 1624,
    1631, 1632, 1633, 1634, 1635, 1636, 1637, 1638, 1639, 1656, 1657, 1658,
    1659, 1660, 1661, 1690, 1691, 1692, 1704, 1705, 1706, 1707, 1708, 1709,
    1710, 1711, 1712, 1714, 1717, 1718, 1719, 1720, 1721, 1722, 1723, 1724,
    1725, 1726, 1727, 1728, 1729, 1730, 1731, 1732, 1733, 1734, 1735, 1736,
    1737, 1738, 1739, 1740, 1741, 1742, 1743, 1744, 1745, 1746, 1747, 1748,
    1771, 1779, 1781, 1782, 1783, 1810, 1811, 1848, 1850, 1851, 1852, 1853,
    1854, 1855, 1856, 1857, 1858, 1859, 1860, 1861, 1892, 1893, 1894, 1895,
    1896, 1897, 1898, 1899, 1900, 1901, 1902, 1903, 1904, 1905, 1906, 1907,
    1908, 1909, 1910, 1911, 1912, 1913, 1914, 1915, 1946, 1947, 1948, 1949,
    1950, 1951, 1952, 1953, 1973, 1980, 1986, 1987, 2005, 2006, 2010, 2011,
    2012, 2013, 2014, 2015, 2020, 2021, 2024, 2025, 2029, 2031, 2032, 2033,
    2048, 2052, 2053, 2054, 2055, 2056, 2057, 2058, 2069, 2070, 2071, 2072,
    2073, 2085, 2086, 2087, 2088, 2089, 2090, 2167, 2169, 2170, 2284, 2285,
    2308, 2309, 2310, 2311, 2320, 2321, 2338, 2339, 2340, 2341, 2342, 2343,
    2364, 2365, 2366, 2367, 2368, 2369, 2462, 2463, 2464, 2465, 2466, 2467,
    2546, 2548, 2550, 2557, 2558, 2580, 2711, 2735, 2736, 2954, 2955, 2956,
    2957, 2958, 2959, 2971, 3060, 3061, 3062, 3207, 3210, 3214, 3215, 3216,
    3281, 3301, 3302, 3303, 3306, 3419, 3420, 3421, 3422, 3449, 3450, 3451,
    3452, 3453, 3461, 3464, 3478, 3556, 3696, 3846, 3847, 3947, 3948, 3949,
    3950, 3956, 3968, 4038, 4039, 4040, 4041, 4042, 4043, 4046, 4047, 4050,
    5042, 5043, 5044, 5045, 5046, 5047, 5048, 5049, 6163, 6195, 6196, 6199,
    6200, 6202, 6204, 6251, 6252, 6253, 6254, 6257, 6263, 6264, 6265, 1000001,
    1000002, 1000003, 1000004, 1000005, 1000006, 1000100, 1000101, 1000102,
    1000103, 1000106, 1000107, 1000108, 1100019, 1100025, 1101042, 1101043,
    1300016, 1300017, 1300018, 1300020, 1300021, 1300023, 1300026, 1300114,
    1300700, 1300701, 1301700, 1302950, 1303802};

/* The expression format of those levels (expr/codec.c). */
enum {
	OLD_FORMAT = 1,
	OLD_CONST = 1,
	OLD_PARAM = 3,
	OLD_CALL = 4,
	OLD_LAST_NODE = 22
};

static bool
is_listed(const uint32_t *list, size_t n, uint64_t id)
{
	uint32_t key = (uint32_t)id;
	uint32_t at =
	    order_rank(&key, list, (uint32_t)n, sizeof *list, order_u32);

	return at < n && list[at] == id;
}

static bool
is_old_type(uint64_t type)
{
	return is_listed(old_types, sizeof old_types / sizeof *old_types, type);
}

static bool
is_old_function(uint64_t id)
{
	return is_listed(
	    old_functions, sizeof old_functions / sizeof *old_functions, id);
}

static uint32_t
higher(uint32_t x, uint32_t y)
{
	return x > y ? x : y;
}

/* box, polygon, circle and their arrays. */
static bool
is_figure(uint32_t type)
{
	static const uint32_t types[] = {603, 604, 718, 719, 1020, 1027};

	return is_listed(types, sizeof types / sizeof *types, type);
}

/* The extension vector: its types with their arrays and I/O functions, and its
 * other functions. */
static bool
is_of_vectors(uint64_t id)
{
	return (id >= 2900200 && id < 2900230) ||
	       (id >= 2163400 && id < 2163600);
}

/* The same for the extension postgis. */
static bool
is_of_postgis(uint64_t id)
{
	return (id >= 2900110 && id < 2900170) ||
	       (id >= 2200000 && id < 2210000);
}

/* The third variant of citext, with its members. */
static bool
is_of_turkic_citext(uint64_t id)
{
	return (id >= 2900300 && id < 2900310) ||
	       (id >= 2020400 && id < 2020600);
}

bool
cl_is_late_type(uint32_t type)
{
	return type == 142 || type == 143 /* xml */ || is_figure(type);
}

uint32_t
cl_type_level(uint32_t type)
{
	/* tsvector, tsquery, regconfig, regdictionary and their arrays. */
	static const uint32_t content[] = {
	    3614, 3615, 3643, 3645, 3734, 3735, 3769, 3770};

	if (is_figure(type))
		return CL_FEATURE_GEOMETRY;
	if (is_of_turkic_citext(type))
		return CL_FEATURE_TURKIC_CASE;
	if (is_of_vectors(type))
		return CL_FEATURE_VECTORS;
	if (is_of_postgis(type))
		return CL_FEATURE_POSTGIS;
	if (cl_is_extension_type(type) || cl_is_late_type(type) ||
	    type == 1263 /* cstring[] */)
		return CL_LEVEL_9;
	/* txid_snapshot, pg_snapshot and their arrays. */
	if (type == 2970 || type == 2949 || type == 5038 || type == 5039)
		return CL_LEVEL_9;
	if (type == 1790 || type == 2201) /* refcursor and its array */
		return CL_FEATURE_ROUTINES;
	if (is_listed(content, sizeof content / sizeof *content, type))
		return CL_FEATURE_TEXT_SEARCH;
	return is_old_type(type) ? 1 : CL_FEATURE_TYPES;
}

uint32_t
cl_function_level(uint64_t id)
{
	/* The functions of text search that neither take nor return its types.
	 */
	static const uint32_t content[] = {3713, 3714, 3715, 3716, 3760, 6184};
	static const uint32_t lsn[] = {
	    2850, 2851, 3165, 3237, 4189, 4190, 5022, 5023, 5024, 6103};
	/* The tests for well-formed XML, and the support functions of ranges.
	 */
	static const uint32_t safety[] = {
	    3052, 3053, 3914, 3915, 3922, 3923, 3924, 3925, 3928, 3929, 3930};
	/* Functions of points alone, and hash functions. */
	static const uint32_t geometry[] = {131, 132, 133, 134, 135, 425, 441,
	    442, 443, 444, 445, 447, 449, 450, 451, 452, 453, 455, 949, 988,
	    989, 990, 992, 1406, 1407, 1441, 1442, 1443, 1444, 2140004,
	    2140005};
	/* These include volatile ones, which stored SQL can name. */
	static const uint32_t newer[] = {3813, 4549, 6099, 6105, 6210, 6211,
	    6212, 6215, 6216, 6219, 6220, 6221, 6222, 6223, 6273, 6274, 6276,
	    6280, 6281, 6282, 6284, 6288, 6289, 6290, 6291, 6315, 6317, 6330,
	    6331, 6332, 6333, 6334, 6335, 6336, 6338, 6339, 6340, 6341, 6342,
	    6343, 6428, 6429, 6430};
	static const uint32_t of_18[] = {6348, 6349, 6350, 6362, 6363, 6364,
	    6365, 6367, 6368, 6369, 6370, 6371, 6372, 6373, 6374, 6375, 6376,
	    6381, 6382, 6383, 6384, 6385, 6388, 6389, 6390, 6393, 6394, 6395,
	    6396, 6397, 6398, 6412, 6427};

	if (is_listed(geometry, sizeof geometry / sizeof *geometry, id))
		return CL_FEATURE_GEOMETRY;
	/* pg_wal_replay_pause, pg_wal_replay_resume and pg_promote. */
	if (id == 3071 || id == 3072 || id == 3436)
		return CL_FEATURE_STANDBY;
	/* The ciphers and PGP functions of pgcrypto came with that level. */
	if (id >= 2170000 && id <= 2170099)
		return CL_FEATURE_POSTGRES_18;
	/* The regular expressions of pg_unicode_fast. */
	if (id >= CL_UTF8_VARIANTS + 1420100 &&
	    id <= CL_UTF8_VARIANTS + 1420199)
		return CL_FEATURE_POSTGRES_18;
	if (is_listed(newer, sizeof newer / sizeof *newer, id))
		return CL_FEATURE_NEWER_FUNCTIONS;
	if (is_of_turkic_citext(id) || id >= CL_TURKIC_VARIANTS)
		return CL_FEATURE_TURKIC_CASE;
	if (is_of_vectors(id))
		return CL_FEATURE_VECTORS;
	if (is_of_postgis(id))
		return CL_FEATURE_POSTGIS;
	/* The functions of SQL/JSON and of XML's INDENT, and system_user. */
	if ((id >= 1063200 && id <= 1063211) || id == 6311)
		return CL_FEATURE_GRAMMAR_17;
	if ((id >= CL_LOCALE_FUNCTIONS_FROM && id <= CL_LOCALE_FUNCTIONS_TO) ||
	    id >= CL_UTF8_VARIANTS)
		return CL_FEATURE_LOCALES;
	if (id == 2140013) /* skaidb.in_block_sample */
		return CL_FEATURE_BLOCK_SAMPLES;
	if (is_listed(lsn, sizeof lsn / sizeof *lsn, id) ||
	    is_listed(safety, sizeof safety / sizeof *safety, id))
		return CL_LEVEL_9;
	if (id >= CL_SAFETY_FUNCTIONS_FROM && id <= CL_SAFETY_FUNCTIONS_TO)
		return CL_LEVEL_9;
	if (id >= CL_FORMER_FUNCTIONS_FROM && id <= CL_FORMER_FUNCTIONS_TO)
		return CL_FEATURE_CONVERSION;
	if ((id >= CL_FUNCTIONS_18_FROM && id <= CL_FUNCTIONS_18_TO) ||
	    is_listed(of_18, sizeof of_18 / sizeof *of_18, id))
		return CL_FEATURE_POSTGRES_18;
	if (id >= CL_FUNCTIONS_17_FROM && id <= CL_FUNCTIONS_17_TO)
		return CL_FEATURE_EXACT_TYPES;
	if (id >= CL_ZONED_FUNCTIONS_FROM && id <= CL_ZONED_FUNCTIONS_TO)
		return CL_FEATURE_ZONED_CALLS;
	if ((id >= CL_CONTENT_FUNCTIONS_FROM &&
		id <= CL_CONTENT_FUNCTIONS_TO) ||
	    is_listed(content, sizeof content / sizeof *content, id))
		return CL_FEATURE_TEXT_SEARCH;
	return is_old_function(id) ? 1 : CL_FEATURE_TYPES;
}

/* Skips one node, without its arguments, which follow it as further nodes.
 * Returns the level that it needs. */
static uint32_t
skip_node(struct cur *c)
{
	uint8_t node = cur_u8(c);
	uint64_t type = cur_varint(c);
	uint32_t level = type > UINT32_MAX ? CL_FEATURE_TYPES
					   : cl_type_level((uint32_t)type);

	(void)cur_varint(c); /* typmod */
	if (node == OLD_CALL)
		level = higher(level, cl_function_level(cur_varint(c)));
	/* Every payload ends with one small number, except that of a constant
	 * that is not NULL. */
	if (cur_varint(c) == 0 && node == OLD_CONST)
		(void)cur_lenstr(c);
	if (!node || node == OLD_PARAM || node > OLD_LAST_NODE || !cur_ok(c))
		return higher(level, CL_FEATURE_TYPES);
	return level;
}

uint32_t
cl_expr_level(struct str tree)
{
	struct cur c = cur_of(tree);
	uint32_t level = 1;

	if (!tree.len)
		return 1;
	if (cur_u8(&c) != OLD_FORMAT)
		return CL_FEATURE_TYPES;
	while (c.left && cur_ok(&c))
		level = higher(level, skip_node(&c));
	return level;
}

static uint32_t
columns_level(const struct cl_column *columns, uint32_t n)
{
	uint32_t level = 1;

	for (uint32_t i = 0; i < n; i++)
		level = higher(level, cl_type_level(columns[i].type));
	return level;
}

uint32_t
cl_table_level(const struct cl_table *t)
{
	return columns_level(t->columns, t->n_columns);
}

uint32_t
cl_index_level(const struct cl_index *x)
{
	uint32_t level = cl_expr_level(x->where);

	for (uint32_t i = 0; i < x->n_columns; i++) {
		level = higher(level, cl_type_level(x->columns[i].type));
		level = higher(level, cl_expr_level(x->columns[i].expr));
		if (x->columns[i].column && x->columns[i].expr_sql.len)
			level = higher(level, CL_FEATURE_WRITTEN_KEYS);
	}
	return level;
}

uint32_t
cl_user_type_level(const struct cl_type *t)
{
	return higher(
	    columns_level(t->fields, t->n_fields), cl_type_level(t->base.type));
}
