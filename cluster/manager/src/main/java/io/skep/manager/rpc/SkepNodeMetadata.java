package io.skep.manager.rpc;

import io.grpc.Context;
import io.grpc.Metadata;

/** Reads the gRPC metadata that Skep nodes send about themselves. Docker Engines send none. */
public final class SkepNodeMetadata {
    /** Version of the Skep node. Only nodes that send it may become managers. */
    public static final Metadata.Key<String> VERSION = Metadata.Key.of("skep-node", Metadata.ASCII_STRING_MARSHALLER);

    /** Why the node runs no containers; sent with Session by a node that has no container engine. */
    static final Metadata.Key<String> WITHOUT_EXECUTOR =
            Metadata.Key.of("skep-without-executor", Metadata.ASCII_STRING_MARSHALLER);

    private static final Context.Key<Boolean> IS_SKEP = Context.keyWithDefault("skep-node", false);
    private static final Context.Key<String> REASON = Context.keyWithDefault("skep-without-executor", "");

    private SkepNodeMetadata() {}

    static Context read(Context context, Metadata headers) {
        String reason = headers.get(WITHOUT_EXECUTOR);
        return context.withValues(IS_SKEP, headers.containsKey(VERSION), REASON, reason == null ? "" : reason);
    }

    /** Returns whether the caller of the current RPC is a Skep node. */
    public static boolean callerIsSkep() {
        return IS_SKEP.get();
    }

    /** Returns why the caller of the current RPC runs no containers, or the empty string when it does. */
    public static String executorUnavailableReason() {
        return REASON.get();
    }
}
