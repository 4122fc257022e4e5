/** The context, options and output helpers that all command groups share. */
@NullMarked
package io.skep.cli.command;

import org.jspecify.annotations.NullMarked;
