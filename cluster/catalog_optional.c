/* Optional fields of catalog objects. They follow the encoding of the kind as
 * entries of (tag, element, value), sorted by tag and element, and end with a
 * zero tag. The element is the position of a column or check in its list, and
 * otherwise 0. A field with its zero value has no entry. */
#include <pthread.h>
#include <stddef.h>

#include "cluster/catalog_codec.h"
#include "cluster/catalog_kind.h"
#include "cluster/feature.h"
#include "cluster/key.h"
#include "cluster/object_ids.h"
#include "cluster/shape.h"
#include "cluster/site.h"

/* The structure that holds a field, if it is not the object of one kind. */
enum {
	ANY_OBJECT = CL_KIND_MAX + 1,
	COLUMN,
	CHECK,
	INDEX_COLUMN,
	LABEL,
	GROUP,
	FORMER
};

enum form {
	FLAG,   /* bool; the entry has no value */
	LETTER, /* uint8_t, encoded as a NUMBER */
	NUMBER, /* uint32_t */
	BIG,    /* int64_t */
	TEXT,   /* struct str */
	VALUE,  /* struct str that begins with an enum cl_tag */
	IDS,    /* const uint32_t *, with a count at `count_at` */
	NAMES,  /* const struct cl_reference *, with a count at `count_at` */
	ROLES,  /* const struct cl_membership *, with a count at `count_at` */
	SQL,    /* const struct cl_stored_sql * */
	TYPE_COMMENT /* of the enum cl_derived_type in `count_at` */
};

struct field {
	uint8_t holder;
	enum form form;
	size_t at, count_at;
};

#define IN_OBJECT(m) offsetof(struct cl_object, m)
#define IN_COLUMN(m) offsetof(struct cl_column, m)

/* By tag. Tags are on disk. */
static const struct field fields[] = {
    [1] = {ANY_OBJECT, TEXT, IN_OBJECT(comment), 0},
    [2] = {ANY_OBJECT, FLAG, IN_OBJECT(unnamed), 0},
    [3] = {COLUMN, VALUE, IN_COLUMN(missing), 0},
    [4] = {COLUMN, SQL, IN_COLUMN(generated), 0},
    [5] = {COLUMN, TEXT, IN_COLUMN(comment), 0},
    [6] = {COLUMN, NUMBER, IN_COLUMN(statistics), 0},
    [7] = {COLUMN, LETTER, IN_COLUMN(storage), 0},
    [8] = {COLUMN, LETTER, IN_COLUMN(compression), 0},
    [9] = {COLUMN, TEXT, IN_COLUMN(options), 0},
    [10] = {CHECK, TEXT, offsetof(struct cl_check, comment), 0},
    [11] = {CL_TABLE, NUMBER, IN_OBJECT(u.table.oid), 0},
    [12] = {CL_TABLE, TEXT, IN_OBJECT(u.table.pkey_comment), 0},
    [13] = {CL_TABLE, TEXT, IN_OBJECT(u.table.pkey_index_comment), 0},
    [14] = {CL_TABLE, IDS, IN_OBJECT(u.table.pkey_include),
	IN_OBJECT(u.table.n_pkey_include)},
    [15] = {CL_TABLE, TEXT, IN_OBJECT(u.table.options), 0},
    [16] = {CL_TABLE, TEXT, IN_OBJECT(u.table.pkey_options), 0},
    [17] = {CL_TABLE, NUMBER, IN_OBJECT(u.table.replica_identity), 0},
    [18] = {CL_TABLE, NUMBER, IN_OBJECT(u.table.replica_index), 0},
    [19] = {CL_TABLE, NUMBER, IN_OBJECT(u.table.cluster_index), 0},
    [20] = {CL_TABLE, FLAG, IN_OBJECT(u.table.unlogged), 0},
    [21] = {CL_INDEX, NUMBER, IN_OBJECT(u.index.oid), 0},
    [22] = {CL_INDEX, IDS, IN_OBJECT(u.index.include),
	IN_OBJECT(u.index.n_include)},
    [23] = {CL_INDEX, TEXT, IN_OBJECT(u.index.method), 0},
    [24] = {CL_INDEX, TEXT, IN_OBJECT(u.index.options), 0},
    [25] = {CL_INDEX, FLAG, IN_OBJECT(u.index.deferrable), 0},
    [26] = {CL_INDEX, FLAG, IN_OBJECT(u.index.initially_deferred), 0},
    [27] = {CL_INDEX, TEXT, IN_OBJECT(u.index.constraint_comment), 0},
    [28] = {CL_INDEX, FLAG, IN_OBJECT(u.index.entries_supplied), 0},
    [29] = {INDEX_COLUMN, TEXT, offsetof(struct cl_index_column, opclass), 0},
    [30] = {INDEX_COLUMN, NUMBER, offsetof(struct cl_index_column, collation),
	0},
    [31] = {CL_SCHEMA, NUMBER, IN_OBJECT(u.schema.owner), 0},
    [32] = {CL_FOREIGN, FLAG, IN_OBJECT(u.foreign.deferrable), 0},
    [33] = {CL_FOREIGN, FLAG, IN_OBJECT(u.foreign.initially_deferred), 0},
    [34] = {CL_FOREIGN, NUMBER, IN_OBJECT(u.foreign.oid), 0},
    [35] = {CL_SEQUENCE, NUMBER, IN_OBJECT(u.sequence.oid), 0},
    [36] = {CL_DATABASE, TEXT, IN_OBJECT(u.database.settings), 0},
    [37] = {CL_ROLE, TEXT, IN_OBJECT(u.role.settings), 0},
    [38] = {CL_VIEW, TEXT, IN_OBJECT(u.view.options), 0},
    [39] = {CL_FOREIGN, FLAG, IN_OBJECT(u.foreign.child_disabled), 0},
    [40] = {CL_FOREIGN, FLAG, IN_OBJECT(u.foreign.parent_disabled), 0},
    [41] = {CL_INDEX, NAMES, IN_OBJECT(u.index.references),
	IN_OBJECT(u.index.n_references)},
    [42] = {CHECK, NUMBER, offsetof(struct cl_check, number), 0},
    [43] = {LABEL, NUMBER, offsetof(struct cl_label, number), 0},
    /* From here on, CL_FEATURE_PRIVILEGES. */
    [44] = {CL_ROLE, FLAG, IN_OBJECT(u.role.noinherit), 0},
    [45] = {CL_ROLE, FLAG, IN_OBJECT(u.role.replication), 0},
    [46] = {CL_ROLE, FLAG, IN_OBJECT(u.role.bypassrls), 0},
    [47] = {CL_ROLE, NUMBER, IN_OBJECT(u.role.connection_limit), 0},
    [48] = {CL_ROLE, FLAG, IN_OBJECT(u.role.expires), 0},
    [49] = {CL_ROLE, BIG, IN_OBJECT(u.role.valid_until), 0},
    [50] = {CL_ROLE, ROLES, IN_OBJECT(u.role.member_of),
	IN_OBJECT(u.role.n_member_of)},
    [51] = {CL_ROLE, TEXT, IN_OBJECT(u.role.default_acl), 0},
    [52] = {CL_DATABASE, NUMBER, IN_OBJECT(u.database.connection_limit), 0},
    [53] = {CL_DATABASE, FLAG, IN_OBJECT(u.database.no_connections), 0},
    [54] = {CL_DATABASE, TEXT, IN_OBJECT(u.database.acl), 0},
    [55] = {CL_SCHEMA, TEXT, IN_OBJECT(u.schema.acl), 0},
    [56] = {CL_TABLE, TEXT, IN_OBJECT(u.table.acl), 0},
    [57] = {CL_VIEW, TEXT, IN_OBJECT(u.view.acl), 0},
    [58] = {COLUMN, TEXT, IN_COLUMN(acl), 0},
    [59] = {CL_SEQUENCE, TEXT, IN_OBJECT(u.sequence.acl), 0},
    [60] = {CL_TYPE, TEXT, IN_OBJECT(u.type.acl), 0},
    /* From here on, CL_FEATURE_RANGED_PLACEMENTS. */
    [61] = {CL_PLACEMENT, FLAG, IN_OBJECT(u.placement.ranged), 0},
    [62] = {CL_PLACEMENT, NUMBER, IN_OBJECT(u.placement.splits_to), 0},
    [63] = {CL_CLUSTER, NUMBER, IN_OBJECT(u.cluster.min_groups), 0},
    [64] = {CL_PLACEMENT, NUMBER, IN_OBJECT(u.placement.adoptions.begun), 0},
    [65] = {CL_PLACEMENT, NUMBER, IN_OBJECT(u.placement.adoptions.table), 0},
    [66] = {CL_PLACEMENT, NUMBER, IN_OBJECT(u.placement.adoptions.done), 0},
    [68] = {CL_PLACEMENT, NUMBER, IN_OBJECT(u.placement.adoptions.groups), 0},
    /* Only set from CL_FEATURE_SNAPSHOTS on, which is never lowered. */
    [69] = {CL_PLACEMENT, NUMBER, IN_OBJECT(u.placement.fewest), 0},
    /* From here on, CL_FEATURE_INVERTED_INDEXES. */
    [70] = {CL_TABLE, BIG, IN_OBJECT(u.table.series.window_us), 0},
    [71] = {CL_TABLE, BIG, IN_OBJECT(u.table.series.retention_us), 0},
    [72] = {CL_TABLE, BIG, IN_OBJECT(u.table.series.late_us), 0},
    [73] = {CL_INDEX, FLAG, IN_OBJECT(u.index.inverted), 0},
    [74] = {CL_INDEX, TEXT, IN_OBJECT(u.index.term_libraries), 0},
    [75] = {INDEX_COLUMN, TEXT, offsetof(struct cl_index_column, analyzer), 0},
    [76] = {INDEX_COLUMN, NUMBER, offsetof(struct cl_index_column, boost), 0},
    /* From here on, CL_FEATURE_ROUTINES. */
    [77] = {CL_ROUTINE, FLAG, IN_OBJECT(u.routine.standard_body), 0},
    [78] = {CL_ROUTINE, FLAG, IN_OBJECT(u.routine.returns_set), 0},
    [79] = {CL_ROUTINE, FLAG, IN_OBJECT(u.routine.strict), 0},
    [80] = {CL_ROUTINE, FLAG, IN_OBJECT(u.routine.security_definer), 0},
    [81] = {CL_ROUTINE, FLAG, IN_OBJECT(u.routine.leakproof), 0},
    [82] = {CL_ROUTINE, TEXT, IN_OBJECT(u.routine.settings), 0},
    [83] = {CL_ROUTINE, TEXT, IN_OBJECT(u.routine.acl), 0},
    [84] = {CL_ROUTINE, NUMBER, IN_OBJECT(u.routine.parallel), 0},
    [85] = {CL_ROUTINE, TEXT, IN_OBJECT(u.routine.cost), 0},
    [86] = {CL_ROUTINE, TEXT, IN_OBJECT(u.routine.rows), 0},
    [87] = {CL_ROUTINE, TEXT, IN_OBJECT(u.routine.options), 0},
    [88] = {CL_TRIGGER, NUMBER, IN_OBJECT(u.trigger.enabled), 0},
    [89] = {CL_TRIGGER, IDS, IN_OBJECT(u.trigger.columns),
	IN_OBJECT(u.trigger.n_columns)},
    [90] = {CL_TRIGGER, SQL, IN_OBJECT(u.trigger.when), 0},
    [91] = {CL_TRIGGER, TEXT, IN_OBJECT(u.trigger.old_table), 0},
    [92] = {CL_TRIGGER, TEXT, IN_OBJECT(u.trigger.new_table), 0},
    [93] = {CL_TRIGGER, FLAG, IN_OBJECT(u.trigger.constraint), 0},
    [94] = {CL_TRIGGER, FLAG, IN_OBJECT(u.trigger.deferrable), 0},
    [95] = {CL_TRIGGER, FLAG, IN_OBJECT(u.trigger.initially_deferred), 0},
    [96] = {CL_TRIGGER, NUMBER, IN_OBJECT(u.trigger.referenced), 0},
    [97] = {CL_TRIGGER, NUMBER, IN_OBJECT(u.trigger.inherited_from), 0},
    [98] = {CL_POLICY, FLAG, IN_OBJECT(u.policy.restrictive), 0},
    [99] = {CL_POLICY, IDS, IN_OBJECT(u.policy.roles),
	IN_OBJECT(u.policy.n_roles)},
    [100] = {CL_POLICY, SQL, IN_OBJECT(u.policy.visible), 0},
    [101] = {CL_POLICY, SQL, IN_OBJECT(u.policy.check), 0},
    [102] = {CL_TABLE, FLAG, IN_OBJECT(u.table.row_security), 0},
    [103] = {CL_TABLE, FLAG, IN_OBJECT(u.table.force_row_security), 0},
    [104] = {CL_TABLE, SQL, IN_OBJECT(u.table.query), 0},
    [105] = {CL_TABLE, FLAG, IN_OBJECT(u.table.unpopulated), 0},
    [106] = {CL_TABLE, NUMBER, IN_OBJECT(u.table.partitioning.strategy), 0},
    [107] = {CL_TABLE, SQL, IN_OBJECT(u.table.partitioning.key), 0},
    [108] = {CL_TABLE, NUMBER, IN_OBJECT(u.table.partitioning.parent), 0},
    [109] = {CL_TABLE, SQL, IN_OBJECT(u.table.partitioning.bound), 0},
    [110] = {CL_INDEX, NUMBER, IN_OBJECT(u.index.inherited_from), 0},
    [111] = {CL_FOREIGN, NUMBER, IN_OBJECT(u.foreign.inherited_from), 0},
    [112] = {CHECK, FLAG, offsetof(struct cl_check, inherited), 0},
    /* From here on, level 9. */
    [113] = {CL_SEQUENCE, FLAG, IN_OBJECT(u.sequence.unlogged), 0},
    [114] = {CL_TYPE, NUMBER, IN_OBJECT(u.type.subtype_diff), 0},
    [115] = {CL_INDEX, NUMBER, IN_OBJECT(u.index.copy_of), 0},
    [120] = {CL_TRIGGER, TEXT, IN_OBJECT(u.trigger.constraint_comment), 0},
    [121] = {ANY_OBJECT, TYPE_COMMENT, 0, CL_ARRAY_TYPE},
    [122] = {ANY_OBJECT, TYPE_COMMENT, 0, CL_ROW_TYPE},
    [123] = {ANY_OBJECT, TYPE_COMMENT, 0, CL_MULTIRANGE_TYPE},
    [124] = {ANY_OBJECT, TYPE_COMMENT, 0, CL_MULTIRANGE_ARRAY_TYPE},
    [125] = {CL_PLACEMENT, TEXT, IN_OBJECT(u.placement.zones), 0},
    [126] = {CL_PLACEMENT, TEXT, IN_OBJECT(u.placement.leader_zone), 0},
    [127] = {FORMER, TEXT, offsetof(struct cl_placement, zones), 0},
    [128] = {FORMER, TEXT, offsetof(struct cl_placement, leader_zone), 0},
    [129] = {CL_DATABASE, FLAG, IN_OBJECT(u.database.is_template), 0},
    [130] = {CL_CLUSTER, NUMBER, IN_OBJECT(u.cluster.repair_after_s), 0},
    [131] = {CL_CLUSTER, FLAG, IN_OBJECT(u.cluster.maintenance), 0},
    [132] = {CL_MEMBER, FLAG, IN_OBJECT(u.member.dead), 0},
    [133] = {CL_MEMBER, FLAG, IN_OBJECT(u.member.no_room), 0},
    [139] = {INDEX_COLUMN, TEXT,
	offsetof(struct cl_index_column, opclass_options), 0},
    [134] = {CL_INDEX, FLAG, IN_OBJECT(u.index.exclusion), 0},
    [135] = {INDEX_COLUMN, TEXT, offsetof(struct cl_index_column, excludes), 0},
    [136] = {CL_INDEX, FLAG, IN_OBJECT(u.index.where_computed), 0},
    [137] = {INDEX_COLUMN, FLAG, offsetof(struct cl_index_column, computed), 0},
    [138] = {CL_EXTENSION, NUMBER, IN_OBJECT(u.extension.owner), 0},
    [144] = {CL_TABLE, IDS, IN_OBJECT(u.table.parents),
	IN_OBJECT(u.table.n_parents)},
    [141] = {COLUMN, FLAG, IN_COLUMN(inherited), 0},
    [142] = {CHECK, FLAG, offsetof(struct cl_check, no_inherit), 0},
    [143] = {CL_TABLE, FLAG, IN_OBJECT(u.table.was_inherited), 0},
    [152] = {CL_TABLE, NUMBER, IN_OBJECT(u.table.generation), 0},
    [151] = {CL_PLACEMENT, FLAG, IN_OBJECT(u.placement.superseded), 0},
    [150] = {INDEX_COLUMN, TEXT, offsetof(struct cl_index_column, locale), 0},
    [147] = {CL_TRIGGER, NUMBER, IN_OBJECT(u.trigger.extension), 0},
    [148] = {CL_EXTENSION, NUMBER, IN_OBJECT(u.extension.prerequisite), 0},
    [149] = {INDEX_COLUMN, NUMBER, offsetof(struct cl_index_column, statistics),
	0},
    /* From here on, level 10. */
    [164] = {CL_INDEX, FLAG, IN_OBJECT(u.index.all_classes), 0},
    [165] = {CL_ROLE, TEXT, IN_OBJECT(u.role.kept_names), 0},
    [184] = {CL_CLUSTER, FLAG, IN_OBJECT(u.cluster.shows_17), 0},
    [166] = {CL_CLUSTER, FLAG, IN_OBJECT(u.cluster.ordered), 0},
    [167] = {CL_TABLE, FLAG, IN_OBJECT(u.table.ordered), 0},
    [168] = {CL_INDEX, FLAG, IN_OBJECT(u.index.ordered), 0},
    [169] = {CL_PLACEMENT, IDS, IN_OBJECT(u.placement.slotless),
	IN_OBJECT(u.placement.n_slotless)},
    [170] = {CL_PLACEMENT, NUMBER, IN_OBJECT(u.placement.adoptions.source), 0},
    [171] = {GROUP, NUMBER, offsetof(struct cl_slot_map, sent), 0},
    [172] = {GROUP, NUMBER, offsetof(struct cl_slot_map, received), 0},
    [173] = {GROUP, NUMBER, offsetof(struct cl_slot_map, follows), 0},
    [177] = {CL_SHARDS, NUMBER, IN_OBJECT(u.shards.parts), 0},
    [178] = {CL_SHARDS, FLAG, IN_OBJECT(u.shards.is_cut), 0},
    [179] = {CL_PLACEMENT, FLAG, IN_OBJECT(u.placement.paused), 0},
    [180] = {CL_CLUSTER, NUMBER, IN_OBJECT(u.cluster.local_index_nodes), 0},
    [189] = {CL_COUNTER, BIG, IN_OBJECT(u.counter.last_event), 0},
    [190] = {CL_DATABASE, NUMBER, IN_OBJECT(u.database.locale.provider), 0},
    [191] = {CL_DATABASE, TEXT, IN_OBJECT(u.database.locale.collate), 0},
    [192] = {CL_DATABASE, TEXT, IN_OBJECT(u.database.locale.ctype), 0},
    [193] = {CL_DATABASE, TEXT, IN_OBJECT(u.database.locale.name), 0},
    [194] = {CL_DATABASE, TEXT, IN_OBJECT(u.database.locale.version), 0},
    [195] = {INDEX_COLUMN, TEXT, offsetof(struct cl_index_column, order_locale),
	0},
    [196] = {CL_INDEX, FLAG, IN_OBJECT(u.index.sorts_pkey), 0},
    [197] = {CL_INDEX, FLAG, IN_OBJECT(u.index.portable_values), 0},
    [198] = {CL_TABLE, NUMBER, IN_OBJECT(u.table.partitioning.icu_version), 0},
    [199] = {CL_COLLATION, FLAG, IN_OBJECT(u.collation.builtin), 0},
    [204] = {CL_REPLICATION_SLOT, FLAG, IN_OBJECT(u.slot.journaled), 0},
    [205] = {CL_REPLICATION_SLOT, FLAG, IN_OBJECT(u.slot.unfinished), 0},
    [206] = {CL_REPLICATION_SLOT, NUMBER, IN_OBJECT(u.slot.fence), 0},
    [207] = {CL_REPLICATION_SLOT, BIG, IN_OBJECT(u.slot.journal_from), 0},
    [210] = {CL_CLUSTER, TEXT, IN_OBJECT(u.cluster.settings), 0},
    /* From here on, level 11. */
    [211] = {CL_REPLICATION_SLOT, FLAG, IN_OBJECT(u.slot.omits_values), 0},
    [212] = {CL_REPLICATION_SLOT, NUMBER, IN_OBJECT(u.slot.net_fence), 0},
    [214] = {CL_COUNTER, BIG, IN_OBJECT(u.counter.notified), 0},
    [215] = {CL_EXTENSION, TEXT, IN_OBJECT(u.extension.acls), 0},
    [216] = {CL_CLUSTER, NUMBER, IN_OBJECT(u.cluster.converting_from), 0},
    [217] = {CL_TABLE, NUMBER, IN_OBJECT(u.table.unverified), 0},
    [218] = {CL_TABLE, NUMBER, IN_OBJECT(u.table.outdated), 0},
    [219] = {CL_TABLE, TEXT, IN_OBJECT(u.table.pkey_alias), 0},
    [222] = {CL_FOREIGN, FLAG, IN_OBJECT(u.foreign.by_columns), 0},
    [224] = {CL_SCHEMA, FLAG, IN_OBJECT(u.schema.unbound), 0},
    [226] = {CL_DATABASE, NUMBER, IN_OBJECT(u.database.locale.turkic), 0},
    [227] = {CL_DATABASE, FLAG, IN_OBJECT(u.database.locale.libc_order), 0},
    [228] = {CL_INDEX, FLAG, IN_OBJECT(u.index.precedes_pkey), 0},
    [233] = {INDEX_COLUMN, FLAG,
	offsetof(struct cl_index_column, default_collation), 0},
    [234] = {CL_TYPE, FLAG, IN_OBJECT(u.type.exact), 0},
    [235] = {CL_TYPE, FLAG, IN_OBJECT(u.type.base.default_collation), 0},
    [236] = {COLUMN, FLAG, IN_COLUMN(default_collation), 0},
    [240] = {GROUP, NUMBER, offsetof(struct cl_slot_map, founder), 0},
    [241] = {GROUP, NUMBER, offsetof(struct cl_slot_map, continues), 0},
    [242] = {CL_PLACEMENT, TEXT, IN_OBJECT(u.placement.lost), 0},
    [243] = {CL_CLUSTER, BIG, IN_OBJECT(u.cluster.last_loss), 0},
    [244] = {CL_TABLE, NUMBER, IN_OBJECT(u.table.losses), 0},
    [245] = {CL_CLUSTER, TEXT, IN_OBJECT(u.cluster.clock_steps), 0},
    [246] = {CL_CLUSTER, BIG, IN_OBJECT(u.cluster.lead_until_us), 0},
    [252] = {CL_COUNTER, NUMBER, IN_OBJECT(u.counter.lap), 0},
    [253] = {CL_COUNTER, NUMBER, IN_OBJECT(u.counter.lap_next), 0},
    [254] = {CL_CLUSTER, NUMBER, IN_OBJECT(u.cluster.reuse.lap), 0},
    [255] = {CL_CLUSTER, NUMBER, IN_OBJECT(u.cluster.reuse.state), 0},
    [256] = {CL_CLUSTER, NUMBER, IN_OBJECT(u.cluster.reuse.due), 0},
    [257] = {CL_CLUSTER, NUMBER, IN_OBJECT(u.cluster.reuse.fence), 0},
    [258] = {CL_CLUSTER, BIG, IN_OBJECT(u.cluster.reuse.horizon), 0},
    [259] = {CL_CLUSTER, TEXT, IN_OBJECT(u.cluster.reuse.newest.ranges), 0},
    [260] = {CL_CLUSTER, BIG, IN_OBJECT(u.cluster.reuse.newest.since), 0},
    [261] = {CL_CLUSTER, TEXT, IN_OBJECT(u.cluster.reuse.previous.ranges), 0},
    [262] = {CL_CLUSTER, BIG, IN_OBJECT(u.cluster.reuse.previous.since), 0},
    [263] = {CL_SUBSCRIPTION, NUMBER, IN_OBJECT(u.subscription.lap), 0},
    [280] = {ANY_OBJECT, NUMBER, IN_OBJECT(extension), 0},
    [281] = {CL_EXTENSION, TEXT, IN_OBJECT(u.extension.version), 0},
    [282] = {CL_EXTENSION, FLAG, IN_OBJECT(u.extension.relocatable), 0},
    [283] = {CL_EXTENSION, IDS, IN_OBJECT(u.extension.required),
	IN_OBJECT(u.extension.n_required)},
    [284] = {CL_EXTENSION, IDS, IN_OBJECT(u.extension.unmovable),
	IN_OBJECT(u.extension.n_unmovable)},
    [285] = {CL_EXTENSION, TEXT, IN_OBJECT(u.extension.config), 0},
    [286] = {CL_EXTENSION, TEXT, IN_OBJECT(u.extension.initial_acls), 0},
    [296] = {CL_CLUSTER, TEXT, IN_OBJECT(u.cluster.mock_secret), 0},
    [310] = {CL_TABLE, FLAG, IN_OBJECT(u.table.partitioning.detach_pending), 0},
    [320] = {CL_DATABASE, NUMBER, IN_OBJECT(u.database.kept_level), 0},
    [321] = {COLUMN, TEXT, IN_COLUMN(layouts), 0},
    [322] = {CHECK, FLAG, offsetof(struct cl_check, unfenced), 0},
    [330] = {CL_INDEX, FLAG, IN_OBJECT(u.index.covering), 0},
    [331] = {CL_CLUSTER, FLAG, IN_OBJECT(u.cluster.shows_18), 0},
    [332] = {COLUMN, TEXT, IN_COLUMN(not_null), 0},
    [333] = {COLUMN, FLAG, IN_COLUMN(is_virtual), 0},
    [334] = {CHECK, FLAG, offsetof(struct cl_check, not_null), 0},
    [335] = {CHECK, FLAG, offsetof(struct cl_check, unenforced), 0},
    [336] = {CL_FOREIGN, FLAG, IN_OBJECT(u.foreign.unenforced), 0},
    [337] = {CL_INDEX, LETTER, IN_OBJECT(u.index.temporal), 0},
    [338] = {CL_PUBLICATION, FLAG, IN_OBJECT(u.publication.generated), 0},
    [339] = {CL_FOREIGN, FLAG, IN_OBJECT(u.foreign.period), 0},
    [345] = {CL_TABLE, NUMBER, IN_OBJECT(u.table.load_key), 0},
    [346] = {CL_TABLE, NUMBER, IN_OBJECT(u.table.origin), 0},
    [347] = {CL_INDEX, FLAG, IN_OBJECT(u.index.built_here), 0},
    [348] = {CL_CLUSTER, NUMBER, IN_OBJECT(u.cluster.site.role), 0},
    [349] = {CL_CLUSTER, NUMBER, IN_OBJECT(u.cluster.site.era), 0},
    [350] = {CL_CLUSTER, BIG, IN_OBJECT(u.cluster.site.position), 0},
    [351] = {CL_CLUSTER, BIG, IN_OBJECT(u.cluster.site.boundary), 0},
    [352] = {CL_CLUSTER, BIG, IN_OBJECT(u.cluster.site.promoted_at), 0},
    [353] = {CL_CLUSTER, FLAG, IN_OBJECT(u.cluster.site.accepts_loss), 0},
    [354] = {CL_CLUSTER, FLAG, IN_OBJECT(u.cluster.site.paused), 0},
    [355] = {CL_CLUSTER, FLAG, IN_OBJECT(u.cluster.site.inconsistent), 0},
    [356] = {CL_CLUSTER, NUMBER, IN_OBJECT(u.cluster.site.checked_lap), 0},
    [357] = {CL_CLUSTER, NUMBER, IN_OBJECT(u.cluster.site.max_lag_ms), 0},
    [358] = {CL_CLUSTER, TEXT, IN_OBJECT(u.cluster.site.name), 0},
    [359] = {CL_CLUSTER, TEXT, IN_OBJECT(u.cluster.site.archive), 0},
    [360] = {CL_CLUSTER, TEXT, IN_OBJECT(u.cluster.site.origins), 0},
    [361] = {CL_CLUSTER, TEXT, IN_OBJECT(u.cluster.site.moves), 0},
    [362] = {CL_CLUSTER, TEXT, IN_OBJECT(u.cluster.site.outcome), 0},
};

/* By feature level: the first tag that needs it. */
static const uint16_t first_tags[] = {[CL_FEATURE_OPTIONAL_FIELDS] = 1,
    [CL_FEATURE_PRIVILEGES] = 44,
    [CL_FEATURE_RANGED_PLACEMENTS] = 61,
    [CL_FEATURE_INVERTED_INDEXES] = 70,
    [CL_FEATURE_ROUTINES] = 77,
    [CL_LEVEL_9] = 113,
    [CL_FEATURE_ALL_INDEX_CLASSES] = 164,
    [CL_FEATURE_SLOT_OMITS_VALUES] = 211,
    [CL_FEATURE_KEPT_COMPATIBILITY] = 297};

#define N_TAGS (sizeof fields / sizeof *fields)

/* The structures of an object that hold a field. */
struct holders {
	const void *first;
	size_t size;
	uint32_t n;
};

#define HOLDERS(list, n) ((struct holders){(list), sizeof *(list), (n)})

static struct holders
holders_of(const struct cl_object *o, unsigned holder)
{
	if (holder == ANY_OBJECT || holder == (unsigned)o->kind)
		return HOLDERS(o, 1);
	if (holder == COLUMN && o->kind == CL_TABLE)
		return HOLDERS(o->u.table.columns, o->u.table.n_columns);
	if (holder == COLUMN && o->kind == CL_VIEW)
		return HOLDERS(o->u.view.columns, o->u.view.n_columns);
	if (holder == COLUMN && o->kind == CL_TYPE &&
	    o->u.type.form == CL_COMPOSITE)
		return HOLDERS(o->u.type.fields, o->u.type.n_fields);
	if (holder == CHECK && o->kind == CL_TABLE)
		return HOLDERS(o->u.table.checks, o->u.table.n_checks);
	if (holder == CHECK && o->kind == CL_TYPE &&
	    o->u.type.form == CL_DOMAIN)
		return HOLDERS(o->u.type.checks, o->u.type.n_checks);
	if (holder == INDEX_COLUMN && o->kind == CL_INDEX)
		return HOLDERS(o->u.index.columns, o->u.index.n_columns);
	if (holder == LABEL && o->kind == CL_TYPE && o->u.type.form == CL_ENUM)
		return HOLDERS(o->u.type.labels, o->u.type.n_labels);
	if (holder == GROUP && o->kind == CL_PLACEMENT)
		return HOLDERS(o->u.placement.slots, o->u.placement.n_slots);
	if (holder == FORMER && o->kind == CL_PLACEMENT &&
	    o->u.placement.former)
		return HOLDERS(o->u.placement.former, 1);
	return HOLDERS(o, 0);
}

/* The decoder writes through this pointer: it has allocated the lists. */
static void *
member(struct holders h, uint32_t element, size_t at)
{
	union {
		const char *in;
		char *out;
	} p = {(const char *)h.first + element * h.size + at};

	return p.out;
}

static bool
is_set(const struct field *f, struct holders h, uint32_t element)
{
	const void *p = member(h, element, f->at);

	switch (f->form) {
	case FLAG:
		return *(const bool *)p;
	case LETTER:
		return *(const uint8_t *)p;
	case NUMBER:
		return *(const uint32_t *)p;
	case BIG:
		return *(const int64_t *)p;
	case IDS:
	case NAMES:
	case ROLES:
		return *(const uint32_t *)member(h, element, f->count_at);
	case SQL:
		return *(const struct cl_stored_sql *const *)p;
	case TYPE_COMMENT:
		return cl_type_comment(p, f->count_at).len;
	default:
		return ((const struct str *)p)->len;
	}
}

/* By kind: the tags that its objects can have, in ascending order. Each
 * encoding of an object looks at all of them. */
static struct tags {
	uint16_t list[N_TAGS], n;
} tags_by_kind[CL_KIND_MAX + 1];

static bool
may_hold(unsigned kind, unsigned holder)
{
	switch (holder) {
	case ANY_OBJECT:
		return true;
	case COLUMN:
		return kind == CL_TABLE || kind == CL_VIEW || kind == CL_TYPE;
	case CHECK:
		return kind == CL_TABLE || kind == CL_TYPE;
	case INDEX_COLUMN:
		return kind == CL_INDEX;
	case LABEL:
		return kind == CL_TYPE;
	case GROUP:
	case FORMER:
		return kind == CL_PLACEMENT;
	default:
		return kind == holder;
	}
}

static void
list_tags(void)
{
	for (unsigned kind = CL_COUNTER; kind <= CL_KIND_MAX; kind++) {
		struct tags *t = &tags_by_kind[kind];

		for (size_t tag = 1; tag < N_TAGS; tag++)
			if (may_hold(kind, fields[tag].holder))
				t->list[t->n++] = (uint16_t)tag;
	}
}

static const struct tags *
tags_of(const struct cl_object *o)
{
	static pthread_once_t once = PTHREAD_ONCE_INIT;

	pthread_once(&once, list_tags);
	return &tags_by_kind[(unsigned)o->kind <= CL_KIND_MAX ? o->kind : 0];
}

static uint32_t
level_of_tag(size_t tag)
{
	uint32_t level = sizeof first_tags / sizeof *first_tags - 1;

	while (!first_tags[level] || first_tags[level] > tag)
		level--;
	return level;
}

/* Earlier releases know one grant of each role, and only its ADMIN OPTION. */
static bool
has_newer_memberships(const struct cl_role *r)
{
	for (uint32_t i = 0; i < r->n_member_of; i++)
		if (r->member_of[i].no_set || r->member_of[i].inherit ||
		    (i && r->member_of[i].role == r->member_of[i - 1].role))
			return true;
	return false;
}

uint32_t
cl_optional_level(const struct cl_object *o)
{
	const struct tags *tags = tags_of(o);

	if (o->kind == CL_ROLE && has_newer_memberships(&o->u.role))
		return CL_FEATURE_POSTGRES_17;
	for (size_t k = tags->n; k--;) {
		size_t tag = tags->list[k];
		struct holders h = holders_of(o, fields[tag].holder);

		for (uint32_t i = 0; i < h.n; i++)
			if (is_set(&fields[tag], h, i))
				return level_of_tag(tag);
	}
	return 0;
}

static void
put_memberships(struct buf *b, const struct cl_membership *list, uint32_t n)
{
	buf_varint(b, n);
	for (uint32_t i = 0; i < n; i++) {
		buf_varint(b, list[i].role);
		buf_varint(b, list[i].grantor);
		buf_varint(b, (unsigned)list[i].admin |
				  (unsigned)list[i].no_set << 1 |
				  list[i].inherit << 2);
	}
}

static const struct cl_membership *
read_memberships(struct reader *r, uint32_t *n)
{
	struct cl_membership *list;

	*n = read_count(r, CL_MEMBERSHIPS_MAX, 3);
	list = NEW_N(r->arena, struct cl_membership, *n);
	for (uint32_t i = 0; i < *n; i++) {
		uint32_t flags;

		list[i].role = read_u32(r);
		list[i].grantor = read_u32(r);
		flags = read_flags(r, 15);
		list[i].admin = flags & 1;
		list[i].no_set = flags & 2;
		list[i].inherit = (enum cl_inherit)(flags >> 2);
		if (!list[i].role || list[i].inherit > CL_INHERIT_NEVER ||
		    (i && (list[i].role == list[i - 1].role
				  ? list[i].grantor <= list[i - 1].grantor
				  : list[i].role < list[i - 1].role)))
			r->c.bad = true;
	}
	return list;
}

static void
put_value(struct buf *b, const struct field *f, struct holders h, uint32_t i)
{
	const void *p = member(h, i, f->at);

	if (f->form == LETTER) {
		buf_varint(b, *(const uint8_t *)p);
	} else if (f->form == NUMBER) {
		buf_varint(b, *(const uint32_t *)p);
	} else if (f->form == BIG) {
		put_i64(b, *(const int64_t *)p);
	} else if (f->form == ROLES) {
		put_memberships(b, *(const struct cl_membership *const *)p,
		    *(const uint32_t *)member(h, i, f->count_at));
	} else if (f->form == IDS) {
		uint32_t n = *(const uint32_t *)member(h, i, f->count_at);

		buf_varint(b, n);
		for (uint32_t k = 0; k < n; k++)
			buf_varint(b, (*(const uint32_t *const *)p)[k]);
	} else if (f->form == NAMES) {
		cl_references_put(b, *(const struct cl_reference *const *)p,
		    *(const uint32_t *)member(h, i, f->count_at));
	} else if (f->form == SQL) {
		cl_stored_put(b, *(const struct cl_stored_sql *const *)p);
	} else if (f->form == TYPE_COMMENT) {
		buf_lenstr(b, cl_type_comment(p, f->count_at));
	} else if (f->form != FLAG) {
		buf_lenstr(b, *(const struct str *)p);
	}
}

bool
cl_optional_put(struct buf *b, const struct cl_object *o)
{
	const struct tags *tags = tags_of(o);
	size_t start = b->len;

	for (size_t k = 0; k < tags->n; k++) {
		size_t tag = tags->list[k];
		struct holders h = holders_of(o, fields[tag].holder);

		for (uint32_t i = 0; i < h.n; i++) {
			if (!is_set(&fields[tag], h, i))
				continue;
			buf_varint(b, tag);
			buf_varint(b, i);
			put_value(b, &fields[tag], h, i);
		}
	}
	if (b->len == start)
		return false;
	buf_varint(b, 0);
	return true;
}

static void
read_value(
    struct reader *r, const struct field *f, struct holders h, uint32_t i)
{
	void *p = member(h, i, f->at);

	if (f->form == FLAG) {
		*(bool *)p = true;
	} else if (f->form == LETTER) {
		*(uint8_t *)p = (uint8_t)read_flags(r, UINT8_MAX);
	} else if (f->form == NUMBER) {
		*(uint32_t *)p = read_u32(r);
	} else if (f->form == BIG) {
		*(int64_t *)p = read_i64(r);
	} else if (f->form == ROLES) {
		*(const struct cl_membership **)p =
		    read_memberships(r, member(h, i, f->count_at));
	} else if (f->form == IDS) {
		uint32_t n = read_count(r, CL_COLUMNS_MAX, 1);
		uint32_t *ids = NEW_N(r->arena, uint32_t, n);

		for (uint32_t k = 0; k < n; k++)
			ids[k] = read_u32(r);
		*(const uint32_t **)p = ids;
		*(uint32_t *)member(h, i, f->count_at) = n;
	} else if (f->form == NAMES) {
		*(const struct cl_reference **)p =
		    cl_references_read(r, member(h, i, f->count_at));
	} else if (f->form == SQL) {
		struct cl_stored_sql *s = NEW(r->arena, struct cl_stored_sql);

		cl_stored_read(r, s);
		*(const struct cl_stored_sql **)p = s;
	} else if (f->form == TYPE_COMMENT) {
		cl_set_type_comment(
		    r->arena, p, f->count_at, cur_lenstr(&r->c));
	} else {
		struct str s = cur_lenstr(&r->c);

		if (f->form == VALUE && s.len && (uint8_t)s.p[0] > CL_TAG_MAX)
			r->c.bad = true;
		*(struct str *)p = s;
	}
}

void
cl_optional_read(struct reader *r, struct cl_object *o)
{
	uint64_t last = 0;
	uint32_t tag;

	while ((tag = read_u32(r)) != 0) {
		uint32_t i = read_u32(r);
		uint64_t position = (uint64_t)tag << 32 | i;
		struct holders h =
		    holders_of(o, tag < N_TAGS ? fields[tag].holder : 0);

		if (i >= h.n || position <= last) {
			r->c.bad = true;
			return;
		}
		read_value(r, &fields[tag], h, i);
		if (!is_set(&fields[tag], h, i))
			r->c.bad = true;
		last = position;
	}
	if (!last ||
	    (o->kind == CL_PLACEMENT &&
		!cl_groups_are_valid(&o->u.placement)) ||
	    (o->kind == CL_CLUSTER &&
		(!cl_id_reuse_is_valid(&o->u.cluster.reuse) ||
		    !cl_site_is_valid(&o->u.cluster.site))))
		r->c.bad = true;
}
