/** {@code skep logs}. */
@NullMarked
package io.skep.cli.logs;

import org.jspecify.annotations.NullMarked;
