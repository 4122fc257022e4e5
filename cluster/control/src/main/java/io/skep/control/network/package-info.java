/**
 * Addresses, ports, names and certificates, and who can reach a service through them.
 *
 * <p>Start with the packages {@code allocator} and {@code proxy}.
 */
@NullMarked
package io.skep.control.network;

import org.jspecify.annotations.NullMarked;
