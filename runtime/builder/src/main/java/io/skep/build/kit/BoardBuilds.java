package io.skep.build.kit;

import io.grpc.StatusRuntimeException;
import io.netty.channel.EventLoopGroup;
import io.skep.build.BaseImage;
import io.skep.build.BuildException;
import io.skep.build.BuildRequest;
import io.skep.build.Builder;
import io.skep.build.Emulation;
import io.skep.build.Planner;
import io.skep.build.dockerfile.Dockerfile;
import io.skep.build.kit.Boards.Board;
import io.skep.engine.Workbench;
import io.skep.image.oci.Platform;
import java.io.IOException;
import java.util.Collection;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/** Selects nodes for the platforms that this node cannot run natively, and runs builds on them with failover. */
final class BoardBuilds {
    private final Boards boards;
    private final EventLoopGroup loops;

    BoardBuilds(Boards boards, EventLoopGroup loops) {
        this.boards = boards;
        this.loops = loops;
    }

    /**
     * Returns the nodes that can run the whole build, best first; none if every RUN step is native to this node.
     *
     * <p>Only the Dockerfile is inspected, so base images for other platforms are not pulled to this node.
     */
    List<Board> able(Dockerfile file, BuildRequest request) throws InterruptedException {
        try {
            return able(programs(file, request)).isEmpty()
                    ? List.of()
                    // On the remote node, BUILDPLATFORM is that node's platform.
                    : boards.having(programs(file, request.onItsPlatform()));
        } catch (BuildException e) {
            // The plan that is made with the images says it.
            return List.of();
        }
    }

    /** Returns the nodes that support all these platforms; none if this node does. */
    List<Board> able(Collection<Platform> programs) {
        return programs.stream().allMatch(Emulation::isNative) ? List.of() : boards.having(programs);
    }

    private static Set<Platform> programs(Dockerfile file, BuildRequest request) throws InterruptedException {
        return Planner.plan(file, request, (name, platform) -> unknown(name, platform, request))
                .programs()
                .keySet();
    }

    private static BaseImage unknown(String name, String asked, BuildRequest request) {
        Platform platform;
        try {
            platform = Platform.parse(asked.isEmpty() ? request.hostPlatform() : asked);
        } catch (IllegalArgumentException e) {
            return new BaseImage(name, "", Map.of());
        }
        Map<String, @Nullable Object> document = new LinkedHashMap<>();
        document.put("os", platform.os());
        document.put("architecture", platform.architecture());
        document.put("variant", platform.variant());
        return new BaseImage(name, "", document);
    }

    /** Either a result or a failure. */
    private record Outcome(
            Builder.@Nullable Built built, @Nullable StatusRuntimeException failure) {
        Builder.Built require() {
            if (built == null) {
                throw Objects.requireNonNull(failure);
            }
            return built;
        }
    }

    /**
     * Builds on the first node, and fails over to the next if it becomes unreachable.
     *
     * @param options of the client, for one platform or several
     */
    Builder.Built build(
            List<Board> able,
            String platform,
            Map<String, String> options,
            ClientSession client,
            Workbench bench,
            StatusFeed feed)
            throws Exception {
        BoardBuild build = new BoardBuild(client, bench, feed, loops);
        StringBuilder lost = new StringBuilder();
        for (Board board : able) {
            try {
                Outcome outcome = feed.during("[" + platform + "] build on node " + board.name(), () -> {
                    try {
                        return new Outcome(build.on(board, platform, options), null);
                    } catch (StatusRuntimeException e) {
                        // The step that failed shows it.
                        return new Outcome(null, e);
                    }
                });
                return outcome.require();
            } catch (BoardBuild.LostException e) {
                lost.append("node ")
                        .append(board.name())
                        .append(" became unreachable (")
                        .append(e.getMessage())
                        .append("), ");
            }
        }
        throw new IOException(
                "failed to build for " + platform + ": " + lost + "and no other node supports this platform");
    }
}
