/**
 * Changes of a whole stack, whether they come from a command, from git or from a newer image.
 *
 * <p>Start with the package {@code update}.
 */
@NullMarked
package io.skep.control.deployment;

import org.jspecify.annotations.NullMarked;
