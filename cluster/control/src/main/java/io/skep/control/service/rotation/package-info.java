/**
 * Versions of secrets and configs: their rotation, its rollback, and the removal of old versions.
 *
 * <p>Start with {@link RotationCommands}, {@link RotationSupervisor} and {@link OldVersionReaper}.
 */
@NullMarked
package io.skep.control.service.rotation;

import org.jspecify.annotations.NullMarked;
