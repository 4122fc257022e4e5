/** The networks of this host as the Docker API presents them, and the sandboxes of containers. */
@NullMarked
package io.skep.network;

import org.jspecify.annotations.NullMarked;
