/* Reports to the service manager that started the program. Real world only. */
#ifndef BASE_SUPERVISOR_H
#define BASE_SUPERVISOR_H

/* Tells systemd that the start has succeeded. Without systemd it does nothing.
 */
void supervisor_ready(void);

#endif
