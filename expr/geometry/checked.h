/* Arithmetic on coordinates, with the errors of float8's operators. An error
 * abandons the guard in which the expression runs (base/guard.h). */
#ifndef EXPR_GEOMETRY_CHECKED_H
#define EXPR_GEOMETRY_CHECKED_H

double ex_plus(double x, double y);
double ex_minus(double x, double y);
double ex_times(double x, double y);
double ex_over(double x, double y);
/* Returns the determinant a * b - c * d. */
double ex_cross(double a, double b, double c, double d);

#endif
