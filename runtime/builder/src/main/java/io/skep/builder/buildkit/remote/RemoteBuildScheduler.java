package io.skep.builder.buildkit.remote;

import io.grpc.StatusRuntimeException;
import io.netty.channel.EventLoopGroup;
import io.skep.builder.Builder;
import io.skep.builder.buildkit.progress.StatusFeed;
import io.skep.builder.buildkit.remote.BuildNodes.BuildNode;
import io.skep.builder.buildkit.session.ClientSession;
import io.skep.builder.dockerfile.Dockerfile;
import io.skep.builder.plan.BaseImage;
import io.skep.builder.plan.BuildException;
import io.skep.builder.plan.BuildRequest;
import io.skep.builder.plan.Emulation;
import io.skep.builder.plan.Planner;
import io.skep.engine.workspace.BuildWorkspace;
import io.skep.image.oci.OciPlatform;
import java.io.IOException;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Selects nodes for the platforms that this node cannot run natively, and runs builds on them with failover. */
public final class RemoteBuildScheduler {
    private final BuildNodes nodes;
    private final EventLoopGroup loops;

    public RemoteBuildScheduler(BuildNodes nodes, EventLoopGroup loops) {
        this.nodes = nodes;
        this.loops = loops;
    }

    /**
     * Returns the nodes that can run the whole build, best first; none if every RUN step is native to this node.
     *
     * <p>Only the Dockerfile is inspected, so base images for other platforms are not pulled to this node.
     */
    public List<BuildNode> candidates(Dockerfile file, BuildRequest request) throws InterruptedException {
        try {
            return candidates(runPlatforms(file, request)).isEmpty()
                    ? List.of()
                    // On the remote node, BUILDPLATFORM is that node's platform.
                    : nodes.supporting(runPlatforms(file, request.asNativeBuild()));
        } catch (BuildException e) {
            // Planning with the real base images reports the error.
            return List.of();
        }
    }

    /** Returns the nodes that support all these platforms; none if this node does. */
    public List<BuildNode> candidates(Collection<OciPlatform> programs) {
        return programs.stream().allMatch(Emulation::isNative) ? List.of() : nodes.supporting(programs);
    }

    private static Set<OciPlatform> runPlatforms(Dockerfile file, BuildRequest request) throws InterruptedException {
        return Planner.plan(file, request, (name, platform) -> placeholderImage(name, platform, request))
                .runPlatforms()
                .keySet();
    }

    private static BaseImage placeholderImage(String name, String asked, BuildRequest request) {
        OciPlatform platform;
        try {
            platform = OciPlatform.parse(asked.isEmpty() ? request.hostPlatform() : asked);
        } catch (IllegalArgumentException e) {
            return new BaseImage(name, "", Map.of());
        }
        Map<String, @Nullable Object> document = new LinkedHashMap<>();
        document.put("os", platform.os());
        document.put("architecture", platform.architecture());
        document.put("variant", platform.variant());
        return new BaseImage(name, "", document);
    }

    /** Every node that could run a build became unreachable, which says nothing about the build itself. */
    public static final class NodesLostException extends IOException {
        private static final long serialVersionUID = 1;

        NodesLostException(String message) {
            super(message);
        }

        /** Returns whether a build's failure has this cause. */
        public static boolean caused(@Nullable Throwable failure) {
            return failure != null && (failure instanceof NodesLostException || caused(failure.getCause()));
        }
    }

    /** Either a result or a failure. */
    private record Outcome(
            Builder.@Nullable Result built, @Nullable StatusRuntimeException failure) {
        Builder.Result require() {
            if (built == null) {
                throw Objects.requireNonNull(failure);
            }
            return built;
        }
    }

    /**
     * Builds on the first node, and fails over to the next if it becomes unreachable.
     *
     * @param options the client's frontend options, which may list several platforms
     */
    public Builder.Result build(
            List<BuildNode> nodesToTry,
            String platform,
            Map<String, String> options,
            ClientSession client,
            BuildWorkspace workspace,
            StatusFeed feed)
            throws Exception {
        RemoteBuild build = new RemoteBuild(client, workspace, feed, loops);
        StringBuilder lost = new StringBuilder();
        for (BuildNode node : nodesToTry) {
            try {
                Outcome outcome = feed.runAsVertex("[" + platform + "] build on node " + node.name(), () -> {
                    try {
                        return new Outcome(build.runOn(node, platform, options), null);
                    } catch (StatusRuntimeException e) {
                        // The failed step already shows the error.
                        return new Outcome(null, e);
                    }
                });
                return outcome.require();
            } catch (RemoteBuild.NodeLostException e) {
                lost.append("node ")
                        .append(node.name())
                        .append(" became unreachable (")
                        .append(e.getMessage())
                        .append("), ");
            }
        }
        throw new NodesLostException(
                "failed to build for " + platform + ": " + lost + "and no other node supports this platform");
    }
}
