// Libraries that only some commands need: each brings others along, and a program that is linked with them maps all of them at every start.
#pragma once

#define PGB_LIBPQ "libpq.so.5"
#define PGB_LIBARCHIVE "libarchive.so.13"

// The function of a shared library, which is loaded with the first one. Ends the process when there is none, as the dynamic linker would.
void *pgb_library_function(const char *library, const char *name);

// Defines `name` as what the library has under that name; `type`, `parameters` are those of its header, else it is not compiled.
// Several threads may look it up at the same time and find the same.
#define PGB_TAKE(library, type, name, parameters, ...) \
    type name parameters { \
        static __typeof__(&name) found; \
        __typeof__(&name) function = __atomic_load_n(&found, __ATOMIC_RELAXED); \
        if (!function) { \
            function = (__typeof__(&name))pgb_library_function(library, #name); \
            __atomic_store_n(&found, function, __ATOMIC_RELAXED); \
        } \
        return function(__VA_ARGS__); \
    }
