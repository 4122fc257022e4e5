/**
 * What operators may read of the stored Compose files of a stack, and how their changes are stored.
 *
 * <p>Start with {@link OperatorFiles}.
 */
@NullMarked
package io.skep.api.source;

import org.jspecify.annotations.NullMarked;
