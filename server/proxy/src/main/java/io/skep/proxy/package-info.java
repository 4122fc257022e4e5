/**
 * The data plane of the HTTPS proxy: configures and supervises this node's HAProxy.
 *
 * <ul>
 *   <li>{@link NodeProxy}, {@link ProxyRenderer}, {@link Haproxy}: renders HAProxy's configuration; starts, adopts and
 *       updates the process.
 *   <li>{@link BackendMonitor}, {@link AppProber}, {@link ProbeBackoff}, {@link ProbeSeries}: probes routes, declared
 *       ports and another node's proxy. See docs/internals/networking.md#probes.
 *   <li>{@link DeviceRenderer}, {@link DeviceCheck}, {@link DeviceDiagnosis}: a device's {@code Host} and redirects;
 *       finds the setting that a failing device needs.
 *   <li>{@link RequestLog}, {@link RequestRing}: the request log, from HAProxy's ring buffer.
 *   <li>{@link LoginRenderer}, {@link LoginMonitor}: the login in front of apps; its uses and open streams.
 * </ul>
 */
@NullMarked
package io.skep.proxy;

import org.jspecify.annotations.NullMarked;
