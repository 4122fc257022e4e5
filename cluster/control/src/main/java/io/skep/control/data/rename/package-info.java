/**
 * Renames of volumes.
 *
 * <p>Start with {@link VolumeRenames} and {@link OldNameReaper}.
 */
@NullMarked
package io.skep.control.data.rename;

import org.jspecify.annotations.NullMarked;
