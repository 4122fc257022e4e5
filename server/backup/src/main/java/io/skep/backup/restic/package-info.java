/**
 * Runs the restic command against the backup repository.
 *
 * <p>Start with {@link Restic}, {@link ResticLocation} and {@link SnapshotOrder}.
 */
@NullMarked
package io.skep.backup.restic;

import org.jspecify.annotations.NullMarked;
