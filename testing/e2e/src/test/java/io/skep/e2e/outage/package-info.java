/** The campaign of {@code bin/trial owner-faults --faults}: compares a client's outages with Skep's findings. */
@NullMarked
package io.skep.e2e.outage;

import org.jspecify.annotations.NullMarked;
