/* Estimates distances from codes.
 *
 * The inner product of a code with the query's direction, times the code's
 * scale, estimates the cosine between the two vectors. After a random rotation
 * its error is close to normal. The standard deviation is the code's error
 * times the sine of the angle, plus a little for rounding the query. */
#ifdef __x86_64__
#include <immintrin.h>
#endif
#include <math.h>

#include "expr/extension/vector/code_int.h"

#define ROWS      EX_CODE_BLOCK_ROWS
#define WIDTH_MAX 16
/* The largest entry of a table. Four of them fit into a byte. */
#define ENTRY_MAX 63
/* The largest element of a query. It keeps inner products within 32 bits. */
#define ELEMENT_MAX 2047
/* It allows for the rounding errors of an exact distance. */
#define SLACK 1e-5

struct ex_code_query {
	enum ex_vec_metric metric;
	uint32_t dims, n; /* n: with the padding */
	float norm, width;
	/* The direction in multiples of `step`, and the sum of these. */
	int16_t *elements;
	int32_t sum;
	float step, noise;
	/* For each byte of signs, two tables of 16 entries. They give the inner
	 * product with the four signs in its low and in its high half. */
	uint8_t *tables;
	float table_step, table_base, table_noise;
};

/* Byte g of a row's signs has those of the code's levels 8g to 8g + 7. */
struct block {
	float norms[ROWS]; /* NaN: the row passes every test */
	float scales[ROWS];
	uint8_t signs[][ROWS];
};

/* ---- the query ---- */

struct str
ex_code_term(struct arena *a, struct val v, double width)
{
	double norm = sqrt(-ex_vec_distance(EX_VEC_INNER, v, v));
	struct buf b;

	if (!(norm >= EX_CODE_NORM_MIN && norm <= EX_CODE_NORM_MAX) ||
	    ex_vec_dims(v) > EX_CODE_DIMS_MAX)
		return STR_NONE;
	buf_init(&b, a);
	ex_code_put_float(&b, (float)width);
	if (v.type == EX_VECTOR)
		buf_str(&b, v.u.s);
	for (uint32_t i = 0; v.type != EX_VECTOR && i < ex_vec_dims(v); i++)
		ex_code_put_float(&b, ex_vec_get(v, i));
	return buf_view(&b);
}

/* Rounding to multiples of a step has this standard deviation, in steps. */
#define ROUNDING 0.29f

static void
round_elements(struct arena *a, struct ex_code_query *q, const float *x)
{
	float most = 0;

	for (uint32_t i = 0; i < q->n; i++)
		most = fabsf(x[i]) > most ? fabsf(x[i]) : most;
	q->step = most / ELEMENT_MAX;
	q->noise = q->width * ROUNDING * q->step;
	q->elements = NEW_N(a, int16_t, q->n);
	for (uint32_t i = 0; i < q->n; i++) {
		q->elements[i] =
		    (int16_t)(x[i] / q->step + copysignf(0.5f, x[i]));
		q->sum += q->elements[i];
	}
}

static float
size_of_four(const float *x)
{
	return fabsf(x[0]) + fabsf(x[1]) + fabsf(x[2]) + fabsf(x[3]);
}

/* Entries count from the table's least product, which has all signs wrong. */
static void
make_table(struct ex_code_query *q, const float *x, uint8_t *table)
{
	float sums[16] = {0.5f}, per_step = 2 / q->table_step;

	q->table_base -= size_of_four(x);
	for (uint32_t k = 0; k < 4; k++)
		sums[0] += (fabsf(x[k]) - x[k]) / 2 * per_step;
	for (uint32_t k = 0; k < 4; k++)
		for (uint32_t i = 0; i < 1u << k; i++)
			sums[i + (1u << k)] = sums[i] + x[k] * per_step;
	for (uint32_t i = 0; i < 16; i++)
		table[i] = (uint8_t)sums[i];
}

static void
make_tables(struct arena *a, struct ex_code_query *q, const float *x)
{
	float most = 0;

	for (uint32_t i = 0; i < q->n; i += 4)
		most = size_of_four(x + i) > most ? size_of_four(x + i) : most;
	q->table_step = 2 * most / ENTRY_MAX;
	q->table_noise =
	    q->width * ROUNDING * q->table_step * sqrtf((float)q->n / 4);
	q->tables = NEW_N(a, uint8_t, 4 * q->n);
	for (size_t i = 0; i < q->n; i += 4)
		make_table(q, x + i, q->tables + 4 * i);
}

const struct ex_code_query *
ex_code_query_new(struct arena *a, enum ex_vec_metric metric, struct str term)
{
	struct ex_code_query *q = NEW(a, struct ex_code_query);
	struct val v;
	const float *x;
	double norm;

	if (term.len < sizeof(float))
		return NULL;
	v = val_str(EX_VECTOR, str_skip(term, sizeof(float)));
	if (!ex_vec_is_valid(v.type, v.u.s))
		return NULL;
	q->width = ex_code_float_at(term, 0);
	x = ex_code_direction(a, v, &norm);
	if (!x || !(q->width >= 0 && q->width <= WIDTH_MAX))
		return NULL;
	q->metric = metric;
	q->dims = ex_vec_dims(v);
	q->n = ex_code_padded(q->dims);
	q->norm = (float)norm;
	round_elements(a, q, x);
	make_tables(a, q, x);
	return q;
}

uint32_t
ex_code_query_dims(const struct ex_code_query *q)
{
	return q->dims;
}

/* ---- one code ---- */

/* Whether the code has this size, and is of a vector like the query. */
static bool
has_form(const struct ex_code_query *q, struct str code, size_t size)
{
	const uint8_t *p = (const uint8_t *)code.p;

	return code.len == size && p[0] == EX_CODE_FORMAT &&
	       p[EX_CODE_AT_DIMS] + 256u * p[EX_CODE_AT_DIMS + 1] == q->dims;
}

static int32_t
product_of_levels(const struct ex_code_query *q, const uint8_t *bytes)
{
	int32_t sum = 0;

	for (uint32_t i = 0; i < q->n; i++)
		sum += bytes[i] * q->elements[i];
	return sum;
}

#ifdef __x86_64__
#define LOAD(p) _mm256_loadu_si256((const void *)(p))

EX_AVX2 static int32_t
product_of_levels_avx2(const struct ex_code_query *q, const uint8_t *bytes)
{
	ex_ints sums = {0};

	for (uint32_t i = 0; i < q->n; i += sizeof(__m128i))
		sums += (ex_ints)_mm256_madd_epi16(LOAD(q->elements + i),
		    _mm256_cvtepu8_epi16(
			_mm_loadu_si128((const void *)(bytes + i))));
	return sums[0] + sums[1] + sums[2] + sums[3] + sums[4] + sums[5] +
	       sums[6] + sums[7];
}
#endif

static double
distance_at(const struct ex_code_query *q, double norm, double cosine)
{
	double own = (double)q->norm, square;

	if (q->metric != EX_VEC_L2)
		return q->metric == EX_VEC_INNER ? -norm * own * cosine
						 : 1 - cosine;
	square = norm * norm + own * own - 2 * norm * own * cosine;
	return square < 0 ? 0 : sqrt(square);
}

struct ex_code_interval
ex_code_interval(const struct ex_code_query *q, struct str code)
{
	const struct ex_code_interval any = {-HUGE_VAL, HUGE_VAL},
				      last = {HUGE_VAL, HUGE_VAL};
	struct ex_code_interval out;
	double norm, cosine, error;
	int32_t product;

	if (!code.len)
		return last;
	if (has_form(q, code, EX_CODE_AT_SIGN_SCALE) &&
	    ex_code_float_at(code, EX_CODE_AT_NORM) == 0) {
		double d = distance_at(q, 0, 0);

		out =
		    (struct ex_code_interval){d * (1 - SLACK), d * (1 + SLACK)};
		return q->metric == EX_VEC_COSINE ? last : out;
	}
	if (!has_form(q, code, EX_CODE_AT_BYTES + q->n))
		return any;
	product = EX_FASTEST(product_of_levels)(
	    q, (const uint8_t *)code.p + EX_CODE_AT_BYTES);
	cosine = (2.0 * product - 255.0 * q->sum) * (double)q->step *
		 (double)ex_code_float_at(code, EX_CODE_AT_SCALE);
	error = (double)(q->width * ex_code_float_at(code, EX_CODE_AT_ERROR));
	error *= fabs(cosine) < 1 ? sqrt(1 - cosine * cosine) : 0;
	error += (double)q->noise;
	norm = (double)ex_code_float_at(code, EX_CODE_AT_NORM);
	out.low = distance_at(q, norm, cosine + error);
	out.high = distance_at(q, norm, cosine - error);
	return out.low <= out.high ? out : any;
}

/* ---- blocks of signs ---- */

size_t
ex_code_block_size(const struct ex_code_query *q)
{
	return sizeof(struct block) + (size_t)q->n / 8 * ROWS;
}

void
ex_code_block_put(
    const struct ex_code_query *q, void *block, uint32_t row, struct str code)
{
	struct block *b = block;

	b->norms[row] = NAN;
	if (!has_form(q, code, EX_CODE_AT_BYTES + q->n))
		return;
	b->norms[row] = ex_code_float_at(code, EX_CODE_AT_NORM);
	b->scales[row] = ex_code_float_at(code, EX_CODE_AT_SIGN_SCALE);
	for (size_t g = 0; g < q->n / 8; g++) {
		uint64_t eight;

		memcpy(&eight, code.p + EX_CODE_AT_BYTES + 8 * g, sizeof eight);
		/* The multiplication gathers the bits in the top byte. */
		eight = le64toh(eight) >> 7 & 0x0101010101010101u;
		b->signs[g][row] = (uint8_t)(eight * 0x0102040810204080u >> 56);
	}
}

/* Tests the sums of table entries. Every metric falls linearly with the cosine,
 * if the Euclidean distance is squared: `gap` is how far the estimate exceeds
 * the limit, and `slope` converts errors of the cosine. */
EX_KERNEL uint32_t
test_sums(const struct ex_code_query *q, const struct block *b,
    const uint16_t *sums, float limit)
{
	const ex_ints bits = {1, 2, 4, 8, 16, 32, 64, 128};
	const float n = (float)q->n, width2 = q->width * q->width / (n - 1);
	uint32_t beyond = 0;

	for (uint32_t i = 0; i < ROWS; i += EX_LANES) {
		ex_floats norm, scale, cosine, slope, gap, error2;
		ex_shorts sum;
		ex_ints far;

		memcpy(&norm, b->norms + i, sizeof norm);
		memcpy(&scale, b->scales + i, sizeof scale);
		memcpy(&sum, sums + i, sizeof sum);
		cosine = __builtin_convertvector(
		    __builtin_convertvector(sum, ex_ints), ex_floats);
		cosine = (cosine * q->table_step + q->table_base) * scale;
		if (q->metric == EX_VEC_L2) {
			slope = norm * (2 * q->norm);
			gap = norm * norm + (q->norm * q->norm - limit * limit);
		} else if (q->metric == EX_VEC_INNER) {
			slope = norm * q->norm;
			gap = norm * 0 - limit;
		} else {
			slope = norm * 0 + 1;
			gap = slope - limit;
		}
		gap -= slope * (cosine + scale * q->table_noise);
		error2 = (scale * scale * n - 1) * (1 - cosine * cosine);
		far = (gap > 0) & (gap * gap > slope * slope * error2 * width2);
		far &= bits;
		beyond |= (uint32_t)(far[0] | far[1] | far[2] | far[3] |
				     far[4] | far[5] | far[6] | far[7])
			  << i;
	}
	return ~beyond;
}

static uint32_t
test_block(const struct ex_code_query *q, const struct block *b, float limit)
{
	uint16_t sums[ROWS] = {0};

	for (size_t g = 0; g < q->n / 8; g++) {
		const uint8_t *low = q->tables + 32 * g, *high = low + 16;

		for (uint32_t i = 0; i < ROWS; i++)
			sums[i] += (uint16_t)(low[b->signs[g][i] & 15] +
					      high[b->signs[g][i] >> 4]);
	}
	return test_sums(q, b, sums, limit);
}

#ifdef __x86_64__
/* Looks up byte g of all rows at once. */
EX_AVX2 EX_KERNEL __m256i
look_up(const struct ex_code_query *q, const struct block *b, size_t g)
{
	const __m256i mask = _mm256_set1_epi8(15), signs = LOAD(b->signs[g]);
	const uint8_t *tables = q->tables + 32 * g;
	__m256i low =
	    _mm256_broadcastsi128_si256(_mm_loadu_si128((const void *)tables));
	__m256i high = _mm256_broadcastsi128_si256(
	    _mm_loadu_si128((const void *)(tables + 16)));

	return _mm256_add_epi8(_mm256_shuffle_epi8(low, signs & mask),
	    _mm256_shuffle_epi8(high, _mm256_srli_epi16(signs, 4) & mask));
}

EX_AVX2 static uint32_t
test_block_avx2(
    const struct ex_code_query *q, const struct block *b, float limit)
{
	__m256i even = _mm256_setzero_si256(), odd = even, low, high;
	uint16_t sums[ROWS];

	/* The odd rows are added to the high bytes of the even ones too, and
	 * taken out again at the end. */
	for (size_t g = 0; g < q->n / 8; g += 2) {
		__m256i four =
		    _mm256_add_epi8(look_up(q, b, g), look_up(q, b, g + 1));

		ex_prefetch_next_page(b->signs[g]);
		even = _mm256_add_epi16(even, four);
		odd = _mm256_add_epi16(odd, _mm256_srli_epi16(four, 8));
	}
	even = _mm256_sub_epi16(even, _mm256_slli_epi16(odd, 8));
	low = _mm256_unpacklo_epi16(even, odd);
	high = _mm256_unpackhi_epi16(even, odd);
	_mm256_storeu_si256(
	    (void *)sums, _mm256_permute2x128_si256(low, high, 0x20));
	_mm256_storeu_si256(
	    (void *)(sums + 16), _mm256_permute2x128_si256(low, high, 0x31));
	return test_sums(q, b, sums, limit);
}
#endif

uint32_t
ex_code_block_test(
    const struct ex_code_query *q, const void *block, double limit)
{
	return EX_FASTEST(test_block)(q, block, (float)limit);
}
