/**
 * Checks registries for newer images.
 *
 * <p>It executes the {@code ImageUpdatePlan} on the leader. Start with {@link ImageUpdateRunner},
 * {@link RepositoryProbe}, {@link ImageSearch} and {@link StrayTags}.
 */
@NullMarked
package io.skep.imageupdate;

import org.jspecify.annotations.NullMarked;
