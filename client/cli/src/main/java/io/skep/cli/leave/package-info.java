/** Returns stacks, or a whole host, from the cluster to Docker Compose. */
@NullMarked
package io.skep.cli.leave;

import org.jspecify.annotations.NullMarked;
