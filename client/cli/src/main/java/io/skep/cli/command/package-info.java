/**
 * The context, options and output helpers that all command groups share.
 *
 * <p>Start with {@link CommandContext}, {@link FormatOption} and {@link TextTable}.
 */
@NullMarked
package io.skep.cli.command;

import org.jspecify.annotations.NullMarked;
