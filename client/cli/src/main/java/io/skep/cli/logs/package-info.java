/** {@code skep logs}, and the log lines in {@code skep why}. */
@NullMarked
package io.skep.cli.logs;

import org.jspecify.annotations.NullMarked;
