// Files that are kept as what they are, as they were when the program was built.
#pragma once

// docs/monitoring
const char *_Nonnull pgb_monitoring_rules(void);
const char *_Nonnull pgb_monitoring_tests(void);
const char *_Nonnull pgb_monitoring_dashboard(void);
const char *_Nonnull pgb_monitoring_scrape(void);

// runbooks: each is followed by a form feed
const char *_Nonnull pgb_runbooks(void);

// "COMMIT DAY" of this program, or "unknown unknown"
const char *_Nonnull pgb_build_stamp(void);

// page: the status page, with places for style and script
const char *_Nonnull pgb_page_markup(void);
const char *_Nonnull pgb_page_style(void);
const char *_Nonnull pgb_page_script(void);
