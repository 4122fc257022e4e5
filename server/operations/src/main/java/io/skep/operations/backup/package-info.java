/**
 * Saves and restores the images, directories and stacks of apps.
 *
 * <p>Start with {@link AppRestorer}, {@link PathSaver} and {@link ManagerBackupCluster}.
 */
@NullMarked
package io.skep.operations.backup;

import org.jspecify.annotations.NullMarked;
