/** {@code skep notify}. */
@NullMarked
package io.skep.cli.notify;

import org.jspecify.annotations.NullMarked;
