/** The replicas of replicated volumes: the kernel's DRBD 8.4 on preallocated files. */
@NullMarked
package io.skep.engine.replica;

import org.jspecify.annotations.NullMarked;
