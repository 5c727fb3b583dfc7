#pragma once
#include <archive.h>
#include <archive_entry.h>

// Macros with casts and variadic functions are not imported by Swift.
static const unsigned int pgb_entry_regular = AE_IFREG;

// For callbacks: says why they fail. `text` is copied.
void pgb_archive_fail(struct archive *archive, int number, const char *text);

// Continues a CRC-32 with the zlib that libarchive is linked with.
uint32_t pgb_crc32(uint32_t crc, const void *bytes, size_t count);
