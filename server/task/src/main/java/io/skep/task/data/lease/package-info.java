/**
 * The leases that keep a node from writing to shared or copied data that another node may have taken over.
 *
 * <p>Start with {@link SourceLeases}, {@link LeaseGuard} and {@link SharedVolumeAccess}.
 */
@NullMarked
package io.skep.task.data.lease;

import org.jspecify.annotations.NullMarked;
