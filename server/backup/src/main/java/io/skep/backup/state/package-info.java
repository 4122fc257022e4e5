/**
 * Backups of the cluster state, and the state of a cluster that is restored from one.
 *
 * <p>Start with {@link LocalBackups}, {@link RestoredCluster}, {@link RestorePlan}, {@link ResumedWork} and
 * {@link RehearsalState}.
 */
@NullMarked
package io.skep.backup.state;

import org.jspecify.annotations.NullMarked;
