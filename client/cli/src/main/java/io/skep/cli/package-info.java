/**
 * The {@code skep} command line tool.
 *
 * <p>Each command group is a subpackage. Start with {@link Main}, {@link GlobalOptions} and {@link HelpLayout}.
 */
@NullMarked
package io.skep.cli;

import org.jspecify.annotations.NullMarked;
