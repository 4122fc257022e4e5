package io.skep.api.files;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.api.ApiServerTest;
import io.skep.api.InProcessNodes;
import io.skep.api.InProcessNodes.Started;
import io.skep.api.Routes;
import io.skep.api.http.Router;
import io.skep.api.system.EventBuffer;
import io.skep.linux.AtomicFiles;
import io.skep.manager.ClusterAccess;
import io.skep.node.NodeRunner;
import io.skep.wire.JoinTokens;
import java.io.FileNotFoundException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import java.util.concurrent.locks.LockSupport;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** Replicates file trees between real nodes in one process, which have no container engine. */
@Tag("slow")
@Timeout(120)
class FileTreeReplicationTest {
    @TempDir
    Path directory;

    private final InProcessNodes nodes = new InProcessNodes();

    private record Host(Started started, Router api) {
        NodeRunner node() {
            return started.node();
        }

        Path files() {
            return started.root().resolve("swarm/files");
        }

        ClusterAccess cluster() {
            return Objects.requireNonNull(node().cluster());
        }

        boolean has(TestTree tree) throws IOException {
            return node().fileTrees().local().useTree(tree.id());
        }
    }

    @AfterEach
    void stop() {
        nodes.close();
    }

    private Host start(String name) throws IOException {
        Started started = nodes.start(directory.resolve(name));
        return new Host(
                started, Routes.of(ApiServerTest.engine(started.root()), started.node(), new EventBuffer(), null));
    }

    private Host join(String name, Host manager, String token) throws Exception {
        Host host = start(name);
        host.started().join(manager.started(), token);
        return host;
    }

    private static void await(Callable<Boolean> condition) throws Exception {
        while (!condition.call()) {
            LockSupport.parkNanos(Duration.ofMillis(50).toNanos());
            if (Thread.interrupted()) {
                throw new InterruptedException();
            }
        }
    }

    @Test
    void treesReachASecondManagerAtOnceAndAllOthersLater() throws Exception {
        Host first = start("first");
        JoinTokens tokens = first.started().init();
        TestTree early = new TestTree("shop", "x".repeat(1 << 20), "early");
        assertThat(early.upload(first.api())).isEqualTo(200);
        var _ = first.cluster().execute(early.keep());

        Host second = join("second", first, tokens.getManager());
        Host third = join("third", first, tokens.getManager());
        await(() -> second.has(early) && third.has(early));

        TestTree late = new TestTree("shop", "late");
        assertThat(late.upload(third.api())).isEqualTo(200);
        assertThat(first.has(late) || second.has(late)).isTrue();
        AtomicFiles.deleteTree(third.files());
        var _ = first.cluster().execute(late.keep());
        await(() -> first.has(late) && second.has(late) && third.has(late));

        // A manager that cannot store files does not count as a replica.
        for (Host broken : List.of(second, third)) {
            Files.move(broken.files(), broken.files().resolveSibling("aside"));
            Files.createFile(broken.files());
        }
        assertThat(new TestTree("shop", "alone").upload(first.api())).isEqualTo(503);
        Files.delete(second.files());
        Files.delete(third.files());

        // A demoted manager may hold the only replica.
        Host worker = join("worker", first, tokens.getWorker());
        TestTree demoted = new TestTree("shop", "demoted");
        assertThat(demoted.upload(second.api())).isEqualTo(200);
        Files.move(second.files(), worker.files());
        AtomicFiles.deleteTree(first.files());
        AtomicFiles.deleteTree(third.files());
        var _ = first.cluster().execute(demoted.keep());
        await(() -> first.has(demoted));

        assertThatThrownBy(() -> first.node().fileTrees().fetchTree(new TestTree("shop", "never").id()))
                .isInstanceOf(FileNotFoundException.class)
                .hasMessageContaining("skep stack deploy");
    }
}
