/** Container lifecycle on containerd: runs, standard streams, exec processes and health checks. */
@NullMarked
package io.skep.engine.container;

import org.jspecify.annotations.NullMarked;
