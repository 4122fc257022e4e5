/** What endpoints know about this daemon, and the forwarding of requests to other nodes ({@link ForwardedCall}). */
@NullMarked
package io.skep.api.backend;

import org.jspecify.annotations.NullMarked;
