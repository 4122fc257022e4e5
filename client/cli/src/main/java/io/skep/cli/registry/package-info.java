/** {@code skep registry}: the built-in image registry. */
@NullMarked
package io.skep.cli.registry;

import org.jspecify.annotations.NullMarked;
