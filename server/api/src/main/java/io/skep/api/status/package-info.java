/** {@code /skep/status} and {@code /skep/usage}: what needs attention, and the live resource usage of all nodes. */
@NullMarked
package io.skep.api.status;

import org.jspecify.annotations.NullMarked;
