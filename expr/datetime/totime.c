/* to_date and to_timestamp: the moment that scanned fields describe. */
#include "expr/datetime/totime.h"

#include "expr/datetime/datetime_int.h"
#include "expr/datetime/datetime_text.h"

#define JULIAN_2000 2451545

struct reading {
	struct arena *arena;
	struct str text;
	struct dt_scanned f;
	bool has_year;
	int64_t year, month, day; /* the year is astronomical */
	int64_t us;               /* since midnight */
};

static struct err *
out_of_range(const struct reading *r)
{
	return dt_fail_err(r->arena, DT_FIELD, "timestamp", r->text);
}

static int64_t
year_of(const struct dt_scanned *f)
{
	int64_t sign = f->bc ? -1 : 1;
	int64_t century = f->century * sign, year = f->year * sign;

	if (f->century && !f->year)
		return century > 0 ? century * 100 - 99 : century * 100 + 1;
	if (f->century && f->year_digits <= 2) {
		int64_t in_century = f->year % 100 ? f->year % 100 : 100;

		year = century > 0 ? (century - 1) * 100 + in_century
				   : (century + 1) * 100 - in_century;
	}
	return year < 0 ? year + 1 : year;
}

static void
set_day(struct reading *r, int64_t days)
{
	struct dt_ymd d = dt_ymd(days);

	r->has_year = true;
	r->year = d.year;
	r->month = d.month;
	r->day = d.day;
}

/* A day of the year fills in a month or a day that is not given. */
static struct err *
apply_yearday(struct reading *r, int64_t yearday)
{
	struct dt_ymd d;

	if (!r->year && !r->f.bc)
		return ERR(r->arena, ERRCODE_INVALID_DATETIME_FORMAT,
		    "cannot calculate day of year without year information");
	if (r->f.calendar == DT_CALENDAR_ISO) {
		set_day(r, dt_iso_week_start(r->year, 1) + yearday - 1);
		return NULL;
	}
	d = dt_ymd(dt_days(r->year, 1, 1) + yearday - 1);
	if (d.year != r->year)
		return out_of_range(r);
	if (r->month <= 1)
		r->month = d.month;
	if (r->day <= 1)
		r->day = d.day;
	return NULL;
}

static struct err *
find_day(struct reading *r)
{
	const struct dt_scanned *f = &r->f;
	int64_t yearday = f->yearday;

	r->has_year = f->year || f->century;
	r->year = year_of(f);
	r->month = r->day = 1;
	if (f->julian)
		set_day(r, f->julian - JULIAN_2000);
	if (f->week && f->calendar == DT_CALENDAR_ISO)
		set_day(r, dt_iso_week_start(r->year, (int)f->week) +
			       (f->weekday ? (f->weekday + 5) % 7 : 0));
	else if (f->week)
		yearday = f->week * 7 - 6;
	if (f->week_of_month || f->day)
		r->day = f->week_of_month ? f->week_of_month * 7 - 6 : f->day;
	if (f->month)
		r->month = f->month;
	if (yearday && (r->month <= 1 || r->day <= 1))
		TRY(apply_yearday(r, yearday));
	if (r->month < 1 || r->month > 12 || r->day < 1 || r->day > 31 ||
	    (r->has_year && r->day > dt_month_days(r->year, (int)r->month)))
		return out_of_range(r);
	return NULL;
}

static struct err *
find_time(struct reading *r)
{
	const struct dt_scanned *f = &r->f;
	int64_t hour = f->hour ? f->hour : f->seconds_of_day / 3600;
	int64_t min = f->min ? f->min : f->seconds_of_day / 60 % 60;
	int64_t sec = f->sec ? f->sec : f->seconds_of_day % 60;
	int64_t us = f->ms * 1000 + f->us;

	if (f->clock12 && (hour < 1 || hour > 12))
		return err_hint(
		    ERR(r->arena, ERRCODE_INVALID_DATETIME_FORMAT,
			"hour \"%d\" is invalid for the 12-hour clock",
			(int)hour),
		    "Use the 24-hour clock, or give an hour between 1 and 12.");
	if (f->clock12)
		hour = hour % 12 + (f->pm ? 12 : 0);
	if (hour < 0 || hour > 23 || min < 0 || min > 59 || sec < 0 ||
	    sec > 59 || us < 0 || us >= DT_SEC)
		return out_of_range(r);
	r->us = hour * DT_HOUR + min * DT_MIN + sec * DT_SEC + us;
	return NULL;
}

static struct err *
read_moment(const struct ex_ctx *ctx, const struct val *args, struct reading *r,
    int64_t *days)
{
	const struct dt_scanned *f = &r->f;

	*days = 0;
	*r = (struct reading){.arena = ctx->arena, .text = args[0].u.s};
	TRY(dt_scan(ctx, args[0].u.s, args[1].u.s, &r->f));
	TRY(find_time(r));
	TRY(find_day(r));
	if (f->zone_hour < 0 || f->zone_hour > 15 || f->zone_min < 0 ||
	    f->zone_min > 59)
		return dt_fail_err(
		    r->arena, DT_ZONE_RANGE, "timestamp", r->text);
	*days = dt_days(r->year, (int)r->month, (int)r->day);
	return NULL;
}

BODY(to_date)
{
	struct reading r;
	int64_t days;

	UNUSED(n);
	TRY(read_moment(ctx, args, &r, &days));
	if (!dt_date_ok(days))
		return ERR(ctx->arena, ERRCODE_DATETIME_FIELD_OVERFLOW,
		    "date out of range: \"%.*s\"", STR_FMT(r.text));
	ex_set_int(out, days);
	return NULL;
}

BODY(text_to_timestamp)
{
	struct dt_zone z = ex_zone(ctx);
	struct reading r;
	int64_t days, us;

	UNUSED(n);
	TRY(read_moment(ctx, args, &r, &days));
	if (days < DT_TS_MIN / DT_DAY - 1 || days > DT_TS_END / DT_DAY)
		return ex_ts_check(ctx, DT_TS_END);
	if (r.f.zone)
		z = dt_zone_of_abbrev(r.f.zone);
	if (r.f.zone_sign)
		z = dt_zone_fixed(
		    (int32_t)(r.f.zone_sign *
			      (r.f.zone_hour * 3600 + r.f.zone_min * 60)));
	TRY(dt_ts_to_tstz(ctx->arena, &z, days * DT_DAY + r.us, &us));
	ex_set_int(out, r.f.precision ? dt_round(us, r.f.precision) : us);
	return ex_ts_check(ctx, out->u.i);
}

static const struct ex_func funcs[] = {
    FN_STABLE(1780, "to_date", to_date, EX_DATE, EX_TEXT, EX_TEXT),
    FN_STABLE(1778, "to_timestamp", text_to_timestamp, EX_TIMESTAMPTZ, EX_TEXT,
	EX_TEXT),
};
EX_FUNCS(ex_funcs_totime);
