package io.skep.manager.rpc;

import io.grpc.Attributes;
import io.grpc.Context;
import io.grpc.ServerCall;
import io.skep.certs.swarm.NodeIdentity;
import org.jspecify.annotations.Nullable;

/**
 * The client of a connection, identified by its verified certificate.
 *
 * @param identity the identity in the certificate
 * @param address the client's IP address, without port
 * @param liveness the liveness of the connection, or null if it is not monitored
 * @param expired whether the certificate had expired when the connection was opened
 */
public record RpcCaller(
        NodeIdentity identity, String address, @Nullable ConnectionLiveness liveness, boolean expired) {
    /** The connection and call attribute that holds the caller; absent without a client certificate. */
    public static final Attributes.Key<RpcCaller> ATTRIBUTE = Attributes.Key.create("caller");

    /** The caller of the current RPC; absent when an open method is called without certificate. */
    public static final Context.Key<RpcCaller> KEY = Context.key("caller");

    public String nodeId() {
        return identity.nodeId();
    }

    /** Returns the caller of a call that {@link AuthorizationInterceptor} has authorized. */
    public static RpcCaller of(ServerCall<?, ?> call) {
        return required(call.getAttributes().get(ATTRIBUTE));
    }

    /** Returns the caller of the current RPC, which {@link AuthorizationInterceptor} has authorized. */
    public static RpcCaller current() {
        return required(KEY.get());
    }

    private static RpcCaller required(@Nullable RpcCaller caller) {
        if (caller == null) {
            throw new IllegalStateException("this RPC requires a client certificate");
        }
        return caller;
    }
}
