/**
 * The private CA, account keys, and the checks of a certificate before nodes get it.
 *
 * <p>Start with {@link LanCertificateAuthority}.
 */
@NullMarked
package io.skep.acme.x509;

import org.jspecify.annotations.NullMarked;
