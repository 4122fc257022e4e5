/**
 * The endpoints for backup and restore.
 *
 * <p>Start with {@link StateBackupEndpoints} and {@link RepositoryEndpoints}.
 */
@NullMarked
package io.skep.api.backup;

import org.jspecify.annotations.NullMarked;
