/**
 * Infrastructure shared by the manager's services: caller identity, authorization, transports and state watches.
 *
 * <p>Start with {@link AuthorizationInterceptor} and {@link GrpcRaftTransport}.
 */
@NullMarked
package io.skep.manager.rpc;

import org.jspecify.annotations.NullMarked;
