/** The containers of services as Docker and Compose list them, and {@code skep ps}. */
@NullMarked
package io.skep.cli.ps;

import org.jspecify.annotations.NullMarked;
