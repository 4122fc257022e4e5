/**
 * Supplies the hosts' packages, from this computer or from the release that the client was installed from.
 *
 * <p>Start with {@link PackageSupply}.
 */
@NullMarked
package io.skep.provision.release;

import org.jspecify.annotations.NullMarked;
