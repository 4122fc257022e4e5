/** TLS key and trust managers whose certificates can be replaced at run time. */
@NullMarked
package io.skep.certs.tls;

import org.jspecify.annotations.NullMarked;
