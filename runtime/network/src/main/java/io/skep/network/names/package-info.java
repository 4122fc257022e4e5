/** DNS servers: the embedded server of each container, and the server for the LAN. */
@NullMarked
package io.skep.network.names;

import org.jspecify.annotations.NullMarked;
