/** The subcommands of {@code skep app} that work on all its data: protect, failover, failback and move. */
@NullMarked
package io.skep.cli.protect;

import org.jspecify.annotations.NullMarked;
