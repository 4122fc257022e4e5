/** The certificate authority: serves the root CA certificate and issues node certificates. */
@NullMarked
package io.skep.manager.ca;

import org.jspecify.annotations.NullMarked;
