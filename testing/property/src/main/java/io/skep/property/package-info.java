/**
 * Property tests on JUnit. Other modules use this only in their tests.
 *
 * <p>Start with {@link Property}, {@link Generators} and {@link PropertyRunner}.
 */
@NullMarked
package io.skep.property;

import org.jspecify.annotations.NullMarked;
