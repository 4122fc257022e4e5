package io.skep.api;

import io.skep.common.NodeConditions;
import io.skep.common.network.NetworkSettings;
import io.skep.node.NodeCallResponder;
import io.skep.node.NodeRunner;
import io.skep.node.NodeSettings;
import io.skep.node.SwarmNode;
import io.skep.node.TrustedClock;
import io.skep.operations.usage.UsageHistory;
import io.skep.wire.ClusterSpec;
import io.skep.wire.JoinTokens;
import io.skep.wire.NodeSpec;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Optional;

/** Runs real nodes in this process, on loopback. They have no container engine. */
public final class InProcessNodes implements AutoCloseable {
    /** A started node, with its data root and the address that it listens on once it is in a cluster. */
    public record Started(NodeRunner node, Path root, String address) {
        /** Creates a cluster, and returns its join tokens. */
        public JoinTokens init() throws Exception {
            var _ = node.init(new SwarmNode.InitRequest(
                    address,
                    "",
                    "",
                    0,
                    false,
                    ClusterSpec.getDefaultInstance(),
                    false,
                    NodeSpec.Availability.ACTIVE,
                    List.of(),
                    0));
            return Objects.requireNonNull(
                            Objects.requireNonNull(node.cluster()).read().cluster())
                    .getRootCa()
                    .getJoinTokens();
        }

        public Started join(Started manager, String token) throws Exception {
            node.join(new SwarmNode.JoinRequest(
                    address, "", "", List.of(manager.address()), token, NodeSpec.Availability.ACTIVE));
            return this;
        }
    }

    private final List<Runnable> closers = new ArrayList<>();

    public Started start(Path root) throws IOException {
        return start(
                root,
                new NodeCallHandler(null, null, null, root, new UsageHistory(root, InstantSource.system()))::handle);
    }

    Started start(Path root, NodeCallResponder calls) throws IOException {
        Files.createDirectory(root);
        NodeConditions conditions = new NodeConditions(InstantSource.system());
        TrustedClock clock = new TrustedClock(root.resolve("clock"), conditions);
        NodeRunner node = new NodeRunner(new NodeSettings(
                root,
                root.resolve("run"),
                "test",
                Map::of,
                List.of(),
                null,
                "no containers in this test",
                "",
                "",
                List.of(),
                NetworkSettings.DEFAULT,
                "",
                null,
                null,
                calls,
                Optional.empty(),
                Duration.ZERO,
                conditions,
                clock,
                Duration.ZERO));
        closers.addAll(List.of(clock::close, node::close));
        node.start();
        return new Started(node, root, "127.0.0.1:" + freePort());
    }

    private static int freePort() throws IOException {
        try (ServerSocket free = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            return free.getLocalPort();
        }
    }

    @Override
    public void close() {
        closers.reversed().forEach(Runnable::run);
    }
}
