package io.skep.e2e.image;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import java.util.concurrent.FutureTask;
import java.util.regex.Pattern;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Order;
import org.junit.jupiter.api.Test;

/** Tests recovery after the daemon is killed during a RUN step. */
@Order(Integer.MAX_VALUE)
class KilledBuildTest {
    private final Lab lab = new Lab("kill");
    private final LabHost host = lab.add(1);

    @AfterEach
    void close() {
        lab.close();
    }

    @Test
    void leavesOnlyBuildCacheAndRebuilds() throws Exception {
        lab.installBuildx();
        host.startWithContainers();
        host.load(lab.image());
        List<String> images = host.docker("images", "-aq").lines();
        Path context = Files.createDirectories(lab.state().resolve("context"));
        Files.writeString(context.resolve("word"), "honey");
        Files.writeString(context.resolve("Dockerfile"), """
                FROM bb:1
                COPY word /
                ARG PAUSE
                RUN --mount=type=secret,id=word,env=WORD --mount=type=cache,target=/c,sharing=locked --mount=from=bb:1,target=/m sleep $PAUSE
                """);
        FutureTask<Shell.Result> cutOff = new FutureTask<>(() -> build(context, 1000));
        Thread.ofVirtual().start(cutOff);
        Await.until(
                "the program runs",
                LabSwarm.SOON,
                () -> host.containerd("tasks", "ls").toString().contains("RUNNING"),
                () -> held().toString());
        assertThat(held()).allSatisfy((kind, all) -> assertThat(all).as(kind).isNotEmpty());

        host.kill();
        assertThat(cutOff.get().status()).isNotZero();
        host.restart();

        assertThat(host.docker("ps", "-aq").lines()).isEmpty();
        assertThat(host.docker("images", "-aq").lines()).containsExactlyInAnyOrderElementsOf(images);
        Await.until(
                "all is taken back",
                LabSwarm.SOON,
                () -> held().values().stream().allMatch(List::isEmpty),
                () -> held().toString());
        Shell.Result again = build(context, 0);
        assertThat(again.expect() + again.err()).containsPattern("COPY word /\\s+#\\d+ CACHED");
    }

    private Shell.Result build(Path context, int pauseSeconds) {
        return host.docker(
                "build",
                "--progress=plain",
                "--tag=built",
                "--secret=id=word,src=" + context.resolve("word"),
                "--build-arg=PAUSE=" + pauseSeconds,
                context.toString());
    }

    /** Returns the temporary resources of a running build, by kind. */
    private Map<String, List<String>> held() {
        return Map.of(
                "containers", host.containerd("containers", "ls", "-q"),
                "leases", matching(host.containerd("leases", "ls"), "gc.expire"),
                "snapshots", matching(host.containerd("snapshots", "ls"), "Active|View"),
                "mounts", matching(host.exec("cat", "/proc/mounts").lines(), "/run/skep/(builds|containerd)/"),
                "links", matching(host.exec("ip", "-o", "link").lines(), " master "));
    }

    private static List<String> matching(List<String> lines, String pattern) {
        return lines.stream().filter(Pattern.compile(pattern).asPredicate()).toList();
    }
}
