package io.skep.manager;

import io.grpc.Attributes;
import io.grpc.Context;
import io.grpc.ServerCall;
import io.skep.certs.NodeIdentity;
import org.jspecify.annotations.Nullable;

/**
 * The client of a connection, identified by its verified certificate.
 *
 * @param identity the identity in the certificate
 * @param address the client's IP address, without port
 * @param link the liveness of the connection, or null if it is not monitored
 * @param expired whether the certificate had expired when the connection was opened
 */
public record Caller(
        NodeIdentity identity, String address, @Nullable Link link, boolean expired) {
    /** The connection and call attribute that holds the caller; absent without a client certificate. */
    public static final Attributes.Key<Caller> ATTRIBUTE = Attributes.Key.create("caller");

    /** The caller of the current RPC; absent when an open method is called without certificate. */
    static final Context.Key<Caller> KEY = Context.key("caller");

    String nodeId() {
        return identity.nodeId();
    }

    /** Returns the caller of a call, which {@link Authorization} let pass. */
    static Caller of(ServerCall<?, ?> call) {
        return required(call.getAttributes().get(ATTRIBUTE));
    }

    /** Returns the caller of the current RPC, which {@link Authorization} let pass. */
    static Caller current() {
        return required(KEY.get());
    }

    private static Caller required(@Nullable Caller caller) {
        if (caller == null) {
            throw new IllegalStateException("this RPC requires a client certificate");
        }
        return caller;
    }
}
