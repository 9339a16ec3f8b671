#include "CRaftSystem.h"

#include <sys/random.h>

bool csystem_random(uint64_t *number) {
    // A request for up to 256 bytes is always fulfilled completely, even if a signal arrives.
    static _Thread_local uint64_t pool[32];
    static _Thread_local int left;
    if (left == 0) {
        if (getrandom(pool, sizeof pool, 0) != sizeof pool) return false;
        left = 32;
    }
    *number = pool[--left];
    pool[left] = 0;
    return true;
}
