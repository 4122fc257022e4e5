/** {@code skep stack}: Compose deployments. */
@NullMarked
package io.skep.cli.stack;

import org.jspecify.annotations.NullMarked;
