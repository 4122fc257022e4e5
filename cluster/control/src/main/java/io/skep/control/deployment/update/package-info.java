/**
 * Deployments and their history. A safe update restores a stack's specs and data if the new version does not become
 * healthy.
 *
 * <ul>
 *   <li>{@link StackUpdateCommands}, {@link UpdatePlan}, {@link UpdateStep}, {@link UpdateOrder},
 *       {@link RollbackScope}, {@link StackHealth}, {@link StackLock}: deployments, plain and safe: what to copy, the
 *       phases and their order, health, restoring specs.
 *   <li>{@link ImagePulls}, {@link ImageChoice}, {@link DataExposure}: which nodes pull before a task stops; the image
 *       that {@code compose up} keeps; whose older image must not start again.
 *   <li>{@link PlainPreparation}, {@link LiveCopyPlan}, {@link LateVerdicts}: the pulls and the copy before a plain
 *       deployment; the verdict on services that start later.
 *   <li>{@link StackHistory}, {@link RollbackTarget}, {@link KeptCopies}, {@link CopySpace}, {@link HistoryReaper}: the
 *       history: what a rollback returns to, kept copies, freeing disk space, expiry.
 *   <li>{@link ServiceVerdict}, {@link ImageVolumeKeeper}, {@link RestoreScope}: the verdict, with
 *       {@code ExpectedPorts} and {@code DependencyStartup}; the volumes of an image; what a restore leaves out.
 *   <li>{@link UpdateDowntime}, {@link UpdateFailover}: the steps in which the stack is down, for the supervisor; an
 *       update whose volume fails over.
 *   <li>{@link DirectChanges}: records the changes that other clients make to a stack.
 * </ul>
 */
@NullMarked
package io.skep.control.deployment.update;

import org.jspecify.annotations.NullMarked;
