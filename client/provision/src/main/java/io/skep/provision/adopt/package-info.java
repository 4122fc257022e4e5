/** {@code skep cluster adopt}: replaces the managers of a running Docker swarm with Skep, and back. */
@NullMarked
package io.skep.provision.adopt;

import org.jspecify.annotations.NullMarked;
