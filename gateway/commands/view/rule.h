/* The statements about rewrite rules. */
#ifndef GATEWAY_COMMANDS_VIEW_RULE_H
#define GATEWAY_COMMANDS_VIEW_RULE_H

#include "gateway/commands/command.h"

/* CREATE, ALTER, DROP and COMMENT ON RULE. */
gw_command gw_util_rule;
/* ALTER TABLE ... ENABLE RULE and DISABLE RULE. Its argument is the
 * sub-command. */
extern const struct gw_alter_op gw_alter_rule_switch;

#endif
