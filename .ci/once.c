// Keeps Swift's lazy constants from hiding races. Preload this library into a program with the thread sanitizer.
//
// Swift's runtime tells the sanitizer that every read of a `static let` is both an acquire and a release. Any two
// threads that read the clock would then count as synchronized. Only the initialization is a release.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <stdint.h>

typedef void Once(intptr_t *is_done, void (*initialize)(void *), void *context);

// The programs that a test starts inherit this library, but have no sanitizer.
__attribute__((weak)) void __tsan_acquire(void *address);

void swift_once(intptr_t *is_done, void (*initialize)(void *), void *context) {
    if (__tsan_acquire && __atomic_load_n(is_done, __ATOMIC_ACQUIRE) != 0) {
        __tsan_acquire(is_done);
    } else {
        ((Once *)dlsym(RTLD_NEXT, "swift_once"))(is_done, initialize, context);
    }
}
