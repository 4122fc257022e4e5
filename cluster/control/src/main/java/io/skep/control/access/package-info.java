/**
 * Role-based access control for the API, evaluated from the rules in the cluster state without I/O.
 *
 * <p>Start with {@link CommandPolicy}, {@link ServicePolicy} and {@link AuthorizedView}.
 */
@NullMarked
package io.skep.control.access;

import org.jspecify.annotations.NullMarked;
