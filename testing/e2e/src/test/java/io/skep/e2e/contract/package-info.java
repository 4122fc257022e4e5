/** Compares running daemons and clients with those of earlier releases. */
@NullMarked
package io.skep.e2e.contract;

import org.jspecify.annotations.NullMarked;
