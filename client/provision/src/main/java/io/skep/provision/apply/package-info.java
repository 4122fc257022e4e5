/** Observes a cluster, and carries out a plan. */
@NullMarked
package io.skep.provision.apply;

import org.jspecify.annotations.NullMarked;
