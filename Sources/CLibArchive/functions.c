#include "CLibArchive.h"
#include "pgb_library.h"

// Loaded with the first function: only backups need them.
#define TAKE(...) PGB_TAKE(PGB_LIBARCHIVE, __VA_ARGS__)

TAKE(const char *, archive_error_string, (struct archive *a), a)
TAKE(la_int64_t, archive_filter_bytes, (struct archive *a, int filter), a, filter)
TAKE(int, archive_filter_code, (struct archive *a, int filter), a, filter)
TAKE(int, archive_filter_count, (struct archive *a), a)
TAKE(int, archive_format, (struct archive *a), a)
TAKE(la_ssize_t, archive_read_data, (struct archive *a, void *bytes, size_t count), a, bytes, count)
TAKE(int, archive_read_free, (struct archive *a), a)
TAKE(struct archive *, archive_read_new, (void))
TAKE(int, archive_read_next_header, (struct archive *a, struct archive_entry **entry), a, entry)
TAKE(int, archive_read_open, (struct archive *a, void *data, archive_open_callback *open, archive_read_callback *read,
     archive_close_callback *close), a, data, open, read, close)
TAKE(int, archive_read_support_filter_gzip, (struct archive *a), a)
TAKE(int, archive_read_support_format_raw, (struct archive *a), a)
TAKE(int, archive_read_support_format_tar, (struct archive *a), a)
TAKE(int, archive_write_add_filter_gzip, (struct archive *a), a)
TAKE(int, archive_write_close, (struct archive *a), a)
TAKE(la_ssize_t, archive_write_data, (struct archive *a, const void *bytes, size_t count), a, bytes, count)
TAKE(int, archive_write_fail, (struct archive *a), a)
TAKE(int, archive_write_finish_entry, (struct archive *a), a)
TAKE(int, archive_write_free, (struct archive *a), a)
TAKE(int, archive_write_header, (struct archive *a, struct archive_entry *entry), a, entry)
TAKE(struct archive *, archive_write_new, (void))
TAKE(int, archive_write_open2, (struct archive *a, void *data, archive_open_callback *open, archive_write_callback *write,
     archive_close_callback *close, archive_free_callback *free), a, data, open, write, close, free)
TAKE(int, archive_write_set_bytes_in_last_block, (struct archive *a, int count), a, count)
TAKE(int, archive_write_set_format_raw, (struct archive *a), a)
TAKE(int, archive_write_set_format_ustar, (struct archive *a), a)
TAKE(int, archive_write_set_options, (struct archive *a, const char *options), a, options)
TAKE(mode_t, archive_entry_filetype, (struct archive_entry *entry), entry)
TAKE(void, archive_entry_free, (struct archive_entry *entry), entry)
TAKE(const char *, archive_entry_hardlink, (struct archive_entry *entry), entry)
TAKE(struct archive_entry *, archive_entry_new, (void))
TAKE(const char *, archive_entry_pathname, (struct archive_entry *entry), entry)
TAKE(void, archive_entry_set_filetype, (struct archive_entry *entry, unsigned int type), entry, type)
TAKE(void, archive_entry_set_gid, (struct archive_entry *entry, la_int64_t id), entry, id)
TAKE(void, archive_entry_set_mtime, (struct archive_entry *entry, time_t seconds, long nanoseconds), entry, seconds, nanoseconds)
TAKE(void, archive_entry_set_pathname, (struct archive_entry *entry, const char *path), entry, path)
TAKE(void, archive_entry_set_perm, (struct archive_entry *entry, mode_t mode), entry, mode)
TAKE(void, archive_entry_set_size, (struct archive_entry *entry, la_int64_t size), entry, size)
TAKE(void, archive_entry_set_uid, (struct archive_entry *entry, la_int64_t id), entry, id)
TAKE(la_int64_t, archive_entry_size, (struct archive_entry *entry), entry)
TAKE(int, archive_entry_size_is_set, (struct archive_entry *entry), entry)
TAKE(int, archive_entry_sparse_count, (struct archive_entry *entry), entry)
TAKE(const char *, archive_entry_symlink, (struct archive_entry *entry), entry)

void pgb_archive_fail(struct archive *archive, int number, const char *text) {
    void (*fail)(struct archive *, int, const char *, ...) = pgb_library_function(PGB_LIBARCHIVE, "archive_set_error");
    fail(archive, number, "%s", text);
}

// From zlib.h, whose package the build does not need otherwise. dlsym also searches the libraries that libarchive depends on.
static unsigned long crc32_z(unsigned long crc, const unsigned char *bytes, size_t count);
TAKE(unsigned long, crc32_z, (unsigned long crc, const unsigned char *bytes, size_t count), crc, bytes, count)

uint32_t pgb_crc32(uint32_t crc, const void *bytes, size_t count) { return (uint32_t)crc32_z(crc, bytes, count); }
