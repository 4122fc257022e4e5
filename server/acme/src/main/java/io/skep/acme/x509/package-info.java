/** The private CA, account keys, and the checks of a certificate before nodes get it. */
@NullMarked
package io.skep.acme.x509;

import org.jspecify.annotations.NullMarked;
