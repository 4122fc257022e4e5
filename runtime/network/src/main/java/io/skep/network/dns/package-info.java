/**
 * DNS servers: the embedded server of each container, and the server for the LAN.
 *
 * <p>Start with {@link EmbeddedDnsServer}, {@link LanDnsServer}, {@link LanUpstreams} and {@link HostDnsMonitor}.
 */
@NullMarked
package io.skep.network.dns;

import org.jspecify.annotations.NullMarked;
