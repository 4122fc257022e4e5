/**
 * TLS key and trust managers whose certificates can be replaced at run time.
 *
 * <p>Start with {@link TlsIdentity} and {@link BoringSsl}. See docs/internals/networking.md#tls.
 */
@NullMarked
package io.skep.certs.tls;

import org.jspecify.annotations.NullMarked;
