/**
 * Has standbys confirm that they could take over, and predicts what the loss of a node does to each app.
 *
 * <p>Start with {@link StandbyPlanner}, {@link LossPreview}, {@link Verdicts} and {@link ProtectionOutlook}. See
 * docs/internals/volumes.md#standby-checks-and-verdicts.
 */
@NullMarked
package io.skep.control.data.verdict;

import org.jspecify.annotations.NullMarked;
