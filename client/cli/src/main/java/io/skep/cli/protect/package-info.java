/** The subcommands of {@code skep stack} that work on all its volumes: protect, failover and failback. */
@NullMarked
package io.skep.cli.protect;

import org.jspecify.annotations.NullMarked;
