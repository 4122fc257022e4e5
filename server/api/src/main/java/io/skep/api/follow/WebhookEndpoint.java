package io.skep.api.follow;

import static java.nio.charset.StandardCharsets.UTF_8;

import com.google.protobuf.ByteString;
import io.skep.api.backend.ForwardedCall;
import io.skep.api.http.Call;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.control.deployment.follow.FollowTransitions;
import io.skep.control.deployment.follow.FollowedStacks;
import io.skep.control.model.CommandException;
import io.skep.manager.ClusterAccess;
import io.skep.manager.relay.NodeCallStream;
import io.skep.node.SwarmNode;
import io.skep.operations.ClusterProvider;
import io.skep.registry.RemoteRegistry;
import io.skep.wire.FollowedStack;
import io.skep.wire.NodeRequest;
import io.skep.wire.UpdateFollowedStacks;
import java.io.IOException;
import java.io.InputStream;
import java.security.MessageDigest;

/**
 * The webhook, which each node's proxy serves under all its names. The token selects a stack and allows only a poll;
 * the body is ignored. A worker forwards the token to a manager.
 */
public final class WebhookEndpoint {
    public static final String PATH = "/.well-known/skep/webhook";

    private final SwarmNode node;

    public WebhookEndpoint(SwarmNode node) {
        this.node = node;
    }

    static String path(String token) {
        return PATH + "?token=" + token;
    }

    public void addTo(Router router) {
        router.addStreamed("POST", PATH, this::trigger);
    }

    private Reply trigger(Call call) throws InterruptedException {
        String token = call.query("token");
        if (!token.matches("[a-z0-9]{1,64}")) {
            return unknown();
        }
        ClusterAccess cluster = node.cluster();
        try {
            return cluster == null ? forward(token, call) : poll(cluster, token);
        } catch (IOException | ApiException | CommandException _) {
            // The cause may name nodes, and the caller is anonymous.
            return Reply.error(503, "the cluster is unavailable; it will poll the repository later");
        }
    }

    private Reply poll(ClusterAccess cluster, String token) {
        for (FollowedStack stack : cluster.localState().followedStacks().values()) {
            if (MessageDigest.isEqual(
                    token.getBytes(UTF_8), stack.getWebhookToken().getBytes(UTF_8))) {
                if (!FollowTransitions.isPollQueued(FollowedStacks.require(cluster.read(), stack.getId()))) {
                    new ClusterProvider(node)
                            .execute(command -> command.setUpdateFollowedStacks(UpdateFollowedStacks.newBuilder()
                                    .setStack(stack.getId())
                                    .setSync(UpdateFollowedStacks.Sync.getDefaultInstance())));
                }
                return Reply.empty(202);
            }
        }
        return unknown();
    }

    private Reply forward(String token, Call call) throws IOException, InterruptedException {
        RemoteRegistry managers = node.remoteRegistry();
        if (managers == null) {
            throw new IOException("this node is not part of a swarm");
        }
        NodeRequest head =
                NodeRequest.newBuilder().setMethod("POST").setUri(path(token)).build();
        Call withoutBody = new Call(
                call.method(),
                call.version(),
                call.path(),
                call.query(),
                call.headers(),
                ByteString.EMPTY,
                InputStream.nullInputStream());
        return ForwardedCall.forward(
                PATH,
                Router.InputMode.STREAMED,
                withoutBody,
                new NodeCallStream<>(managers.call(head)),
                "serving the webhook");
    }

    private static Reply unknown() {
        return Reply.error(404, "no stack has this webhook token");
    }
}
