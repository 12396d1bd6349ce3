/* load_random.c: random numbers for the load generator. */
#include <math.h>

#include "load.h"

#define THETA 0.99          /* YCSB's skew */
#define SCATTER 2654435761u /* a prime: popular keys are not also the oldest ones */

uint64_t load_mix(uint64_t *state)
{
    uint64_t z = *state += 0x9e3779b97f4a7c15u;

    z = (z ^ z >> 30) * 0xbf58476d1ce4e5b9u;
    z = (z ^ z >> 27) * 0x94d049bb133111ebu;
    return z ^ z >> 31;
}

/* The method of Gray et al., which YCSB uses too. */
uint32_t load_zipf(uint32_t keys, uint32_t uniform)
{
    static double zeta, zeta2, eta;
    double u = uniform / 4294967296.0, rank;

    if (zeta <= 0) {
        for (uint32_t i = 1; i <= keys; i++)
            zeta += pow(i, -THETA);
        zeta2 = 1 + pow(2, -THETA);
        eta = (1 - pow(2.0 / keys, 1 - THETA)) / (1 - zeta2 / zeta);
    }
    rank = u * zeta < 1 ? 0 : u * zeta < zeta2 ? 1 : keys * pow(eta * u - eta + 1, 1 / (1 - THETA));
    return (uint32_t)((uint64_t)rank * SCATTER % keys);
}
