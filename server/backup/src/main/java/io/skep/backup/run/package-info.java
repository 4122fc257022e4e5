/**
 * Backups to the restic repository, by schedule and on demand.
 *
 * <p>Retention, checks and conditions are here too. Nodes run the jobs of {@code control.data.backup} in the module
 * {@code task}. Start with {@link BackupScheduler}, {@link BackupRun}, {@link Retention} and {@link BackupStatus}.
 */
@NullMarked
package io.skep.backup.run;

import org.jspecify.annotations.NullMarked;
