/** Compares the cluster file with the observed hosts, without I/O. */
@NullMarked
package io.skep.provision.plan;

import org.jspecify.annotations.NullMarked;
