/**
 * The format of a backup of the cluster state.
 *
 * <p>Start with {@link StateBackup} and {@link BackupContents}.
 */
@NullMarked
package io.skep.backup.file;

import org.jspecify.annotations.NullMarked;
