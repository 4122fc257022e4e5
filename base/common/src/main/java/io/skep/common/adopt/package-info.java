/**
 * The progress and findings that a host reports to the client during an adoption.
 *
 * <p>Start with {@link AdoptionStage}.
 */
@NullMarked
package io.skep.common.adopt;

import org.jspecify.annotations.NullMarked;
