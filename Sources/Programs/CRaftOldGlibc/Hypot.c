#include <math.h>

// Swift's static runtime refers to hypotf, which no program calls. Its newest version is the only
// symbol that would ask for glibc 2.35, and RHEL 9 has 2.34. Users of the libraries keep their own.
__attribute__((weak, visibility("hidden"))) float hypotf(float x, float y) {
    return (float)hypotl(x, y);
}
