/**
 * The label {@code io.skep.aliases}: DNS names of a service that change without replacing its tasks.
 *
 * <p>Start with {@link ServiceAliases} and {@link AliasUpdater}.
 */
@NullMarked
package io.skep.control.network.alias;

import org.jspecify.annotations.NullMarked;
