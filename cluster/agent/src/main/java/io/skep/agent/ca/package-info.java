/**
 * Node certificates: joining a cluster, renewal and the current credentials.
 *
 * <p>Start with {@link Enrolment} and {@link CertificateRenewer}.
 */
@NullMarked
package io.skep.agent.ca;

import org.jspecify.annotations.NullMarked;
