/**
 * Validation and execution of the commands that change the cluster state.
 *
 * <ul>
 *   <li>{@link CommandHandler}, {@link ServiceValidation}, {@link LabelSpelling}: validates and executes commands.
 * </ul>
 */
@NullMarked
package io.skep.control.command;

import org.jspecify.annotations.NullMarked;
