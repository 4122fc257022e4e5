/** {@code /skep/volumes}: the volumes of all nodes, and the volume policy. */
@NullMarked
package io.skep.api.volume;

import org.jspecify.annotations.NullMarked;
