/* Prints the session parameters for the manual, doc/skaidb.7. */
#include <stdio.h>

#include "base/conf.h"
#include "gateway/settings/settings_int.h"

int
main(void)
{
	for (size_t i = 0; i < gw_setting_count; i++) {
		const struct setting *d = &gw_setting_table[i];

		printf(".TP\n\\fB%s\\fR (", d->name);
		conf_manual_text(*d->dflt ? d->dflt : "empty");
		printf(")\n");
		conf_manual_text(d->help);
		if (d->kind == SETTING_ENUM) {
			printf("\nOne of ");
			for (const char *p = d->choices; *p; p++)
				printf("%c%s", *p, *p == ',' ? " " : "");
			putchar('.');
		}
		putchar('\n');
	}
	return 0;
}
