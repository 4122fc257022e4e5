/**
 * The syntax of Compose's variables. Clients evaluate them, and managers find out which ones a stack uses.
 *
 * <p>Start with {@link Interpolation} and {@link DotEnvParser}.
 */
@NullMarked
package io.skep.common.variables;

import org.jspecify.annotations.NullMarked;
