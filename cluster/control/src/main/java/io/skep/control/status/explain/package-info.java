/**
 * Explanations of service, task and node states for {@code skep why}, and node conditions.
 *
 * <ul>
 *   <li>{@link Explainer}, {@link ClusterStatus}, {@link ServiceHealth}, {@link ClusterConditions}: {@code skep why}
 *       and {@code skep status}.
 *   <li>{@link TaskOutage}, {@link RecentDeployments}: why a running task is unreachable; the deployment that a problem
 *       follows.
 *   <li>{@link PlannedStop}, {@link Acknowledgements}: tasks that are missing on purpose; acknowledged findings.
 *   <li>{@link ObservedApp}: the signals from which each app's state follows.
 *   <li>{@link FindingCauses}: groups findings by cause, for notifications.
 * </ul>
 */
@NullMarked
package io.skep.control.status.explain;

import org.jspecify.annotations.NullMarked;
