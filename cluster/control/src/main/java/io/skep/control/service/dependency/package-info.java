/**
 * Dependencies between services, which determine their start order.
 *
 * <p>Start with {@link Dependency}, {@link DependencyGraph} and {@link DependencyCheck}.
 */
@NullMarked
package io.skep.control.service.dependency;

import org.jspecify.annotations.NullMarked;
