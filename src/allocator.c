/* Makes glibc return the memory of a large state once it is freed.
 *
 * By default, each thread keeps what it has freed, and blocks of up to 32 MiB stay in that pool. Comparisons of plans run
 * on changing threads, so each one would add to the peak. Rust could make these calls only with `unsafe`. */

#include <malloc.h>

__attribute__((constructor)) static void share_and_return_memory(void) {
    mallopt(M_ARENA_MAX, 1);
    mallopt(M_MMAP_THRESHOLD, 1 << 20);
    mallopt(M_TRIM_THRESHOLD, 8 << 20);
}
