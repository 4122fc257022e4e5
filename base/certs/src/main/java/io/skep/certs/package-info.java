/**
 * Certificates and keys for Skep. This package has the helpers that its subpackages share: errors, IDs and file
 * handling.
 */
@NullMarked
package io.skep.certs;

import org.jspecify.annotations.NullMarked;
