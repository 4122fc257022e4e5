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

/** Builds for platforms that this board has not: which other boards have them, and what these make of it. */
final class BoardBuilds {
    private final Boards boards;
    private final EventLoopGroup loops;

    BoardBuilds(Boards boards, EventLoopGroup loops) {
        this.boards = boards;
        this.loops = loops;
    }

    /**
     * Returns the boards that can do a build as a whole, the best first; none when no program of it needs another board
     * than this.
     *
     * <p>Only the Dockerfile is looked at: images for another board need not come here first.
     */
    List<Board> able(Dockerfile file, BuildRequest request) throws InterruptedException {
        try {
            return able(programs(file, request)).isEmpty()
                    ? List.of()
                    // What is to run on the platform of the builder runs on that board's.
                    : boards.having(programs(file, request.onItsPlatform()));
        } catch (BuildException e) {
            // The plan that is made with the images says it.
            return List.of();
        }
    }

    /** Returns the boards that run programs of all these platforms; none when this one does. */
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

    /** One of the two. */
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
     * Has a board build; when it is lost, the next one.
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
                        .append(" was lost (")
                        .append(e.getMessage())
                        .append("), ");
            }
        }
        throw new IOException(platform + " was not built: " + lost + "and no other node has this platform");
    }
}
