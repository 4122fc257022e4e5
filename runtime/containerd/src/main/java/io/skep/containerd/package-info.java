/** The calls to containerd, and its process. */
@NullMarked
package io.skep.containerd;

import org.jspecify.annotations.NullMarked;
