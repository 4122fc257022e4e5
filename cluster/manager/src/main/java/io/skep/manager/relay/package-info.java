/** Relays container API calls, registry requests and image blobs to and between nodes. */
@NullMarked
package io.skep.manager.relay;

import org.jspecify.annotations.NullMarked;
