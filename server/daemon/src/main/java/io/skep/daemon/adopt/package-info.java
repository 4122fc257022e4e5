/** Replaces the Docker Engine of a manager host with Skep, and back: the host's side of {@code skep cluster adopt}. */
@NullMarked
package io.skep.daemon.adopt;

import org.jspecify.annotations.NullMarked;
