/**
 * Asks the nodes what data they have, and removes it.
 *
 * <p>Start with {@link NodeVolumes}, {@link VolumeSurveyor}, {@link DataCheckRunner} and {@link VolumeRemoval}.
 */
@NullMarked
package io.skep.operations.volume;

import org.jspecify.annotations.NullMarked;
