package io.skep.api.distribution;

import io.skep.api.backend.ForwardedCall;
import io.skep.api.http.Call;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.manager.relay.NodeCallStream;
import io.skep.node.SwarmNode;
import io.skep.registry.RemoteRegistry;
import io.skep.wire.NodeRequest;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Forwards registry requests to a manager, unless this node stores the images itself. */
public final class RegistryProxy implements Router.Interceptor {
    private final SwarmNode node;
    private final boolean hasEngine;

    public RegistryProxy(SwarmNode node, boolean hasEngine) {
        this.node = node;
        this.hasEngine = hasEngine;
    }

    @Override
    public @Nullable Reply intercept(Router.MatchedRequest asked, Call call) throws InterruptedException {
        RemoteRegistry remote = node.remoteRegistry();
        if (remote == null || (hasEngine && node.cluster() != null)) {
            return null;
        }
        NodeRequest head = ForwardedCall.requestHead(asked, call, asked.path()).build();
        try {
            return ForwardedCall.forward(asked, call, new NodeCallStream<>(remote.call(head)), "serving the registry");
        } catch (IOException | ApiException e) {
            return RegistryEndpoints.error(503, "UNAVAILABLE", String.valueOf(e.getMessage()));
        }
    }
}
