/// What the playground adds to the web page, compiled in from the files under `Source`.
#pragma once

/// Returns the playground's style sheet.
const char *playground_style(void);

/// Returns the playground's scripts as one text.
const char *playground_script(void);
