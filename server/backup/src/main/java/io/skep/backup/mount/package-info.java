/**
 * Accounts for the mounts of services: which data the backups protect, and which they do not.
 *
 * <p>Start with {@link MountCoverage} and {@link MountHints}.
 */
@NullMarked
package io.skep.backup.mount;

import org.jspecify.annotations.NullMarked;
