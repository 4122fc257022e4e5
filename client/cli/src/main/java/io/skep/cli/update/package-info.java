/** {@code skep update}: automatic image updates. */
@NullMarked
package io.skep.cli.update;

import org.jspecify.annotations.NullMarked;
