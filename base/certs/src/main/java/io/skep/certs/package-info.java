/**
 * Certificates and keys for Skep. This package has the helpers that its subpackages share: errors, IDs and file
 * handling.
 *
 * <p>Start with {@link PrivateFiles} and {@link Identifiers}.
 */
@NullMarked
package io.skep.certs;

import org.jspecify.annotations.NullMarked;
