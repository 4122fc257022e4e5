/**
 * OCI runtimes and specs, and the host features that they depend on.
 *
 * <ul>
 *   <li>{@link OciSpecification}, {@link HostConfigValidator}, {@link Seccomp}: the OCI spec, seccomp, devices, limits.
 *   <li>{@link RuntimeChoice}, {@link RuntimeProbe}: chooses crun or runc by running a test container.
 * </ul>
 */
@NullMarked
package io.skep.engine.runtime;

import org.jspecify.annotations.NullMarked;
