/**
 * Keeps outside requests from a stack while a safe update may still restore its data.
 *
 * <p>Start with {@link StackIsolation} and {@link IsolationCheck}. See
 * docs/internals/networking.md#isolation-during-a-safe-update.
 */
@NullMarked
package io.skep.control.deployment.isolation;

import org.jspecify.annotations.NullMarked;
