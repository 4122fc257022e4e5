/** The cluster file, {@code cluster.yaml}. */
@NullMarked
package io.skep.provision.inventory;

import org.jspecify.annotations.NullMarked;
