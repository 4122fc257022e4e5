/** Publishes and checks the TXT records of DNS-01 challenges. */
@NullMarked
package io.skep.acme.dns;

import org.jspecify.annotations.NullMarked;
