/** Obtains the proxy's certificates on the leader: from the private CA, from secrets and through ACME. */
@NullMarked
package io.skep.acme;

import org.jspecify.annotations.NullMarked;
