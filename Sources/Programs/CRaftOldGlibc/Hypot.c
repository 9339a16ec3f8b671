#include <math.h>

// This replacement for hypotf lets the programs run on RHEL 9, which has glibc 2.34. Swift's static
// runtime refers to hypotf, although none of the programs calls it, and its newest version is the
// only symbol that would require glibc 2.35. Users of the libraries are not affected, and keep the
// C library's version.
__attribute__((weak, visibility("hidden"))) float hypotf(float x, float y) {
    return (float)hypotl(x, y);
}
