/** The containerd client and the managed containerd process. */
@NullMarked
package io.skep.containerd;

import org.jspecify.annotations.NullMarked;
