/**
 * The client for the daemon's API.
 *
 * <ul>
 *   <li>{@link DaemonClient}, {@link DaemonSelector}, {@link EndpointDialer}, {@link FailoverDialer}: selects the
 *       daemon as docker does; Unix socket, TLS and ssh; failover between managers.
 *   <li>{@link DaemonTls}, {@link ExactNameTrustManager}: TLS, with the JDK.
 * </ul>
 */
@NullMarked
package io.skep.cli.engine;

import org.jspecify.annotations.NullMarked;
