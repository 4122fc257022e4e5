package io.skep.api;

import io.skep.wire.NodeRequest;
import java.io.IOException;
import org.jspecify.annotations.Nullable;

/** Forwards registry requests to a manager, unless this node stores the images itself. */
final class RegistryRelay implements Router.Detour {
    private final SwarmNode node;
    private final boolean hasEngine;

    RegistryRelay(SwarmNode node, boolean hasEngine) {
        this.node = node;
        this.hasEngine = hasEngine;
    }

    @Override
    public @Nullable Reply answer(Router.Asked asked, Call call) throws InterruptedException {
        RemoteRegistry remote = node.remoteRegistry();
        if (remote == null || (hasEngine && node.cluster() != null)) {
            return null;
        }
        NodeRequest head = ForwardedCall.head(asked, call, asked.path()).build();
        try {
            return ForwardedCall.reply(asked, call, new NodeMessages<>(remote.call(head)), "serving the registry");
        } catch (IOException | ApiException e) {
            return RegistryEndpoints.error(503, "UNAVAILABLE", String.valueOf(e.getMessage()));
        }
    }
}
