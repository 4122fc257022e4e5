/**
 * Validation and execution of the commands that change the cluster state.
 *
 * <ul>
 *   <li>{@link CommandHandler}, {@link ServiceValidation}, {@link LabelSpelling}, {@link FeatureGate}: validates and
 *       executes commands.
 *   <li>{@link ShippedRevisions}: revisions for an older client's shipped files.
 * </ul>
 */
@NullMarked
package io.skep.control.command;

import org.jspecify.annotations.NullMarked;
