/**
 * Deploys Compose files as stacks.
 *
 * <p>Start with the subpackages {@code file}, {@code spec} and {@code deploy}, in that order.
 */
@NullMarked
package io.skep.compose;

import org.jspecify.annotations.NullMarked;
