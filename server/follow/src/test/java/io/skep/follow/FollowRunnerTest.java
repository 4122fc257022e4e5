package io.skep.follow;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.manager.runner.FakeManager;
import io.skep.manager.runner.RunnerTestContext;
import io.skep.wire.Command;
import io.skep.wire.UpdateFollowedStacks;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.net.Socket;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;

/** The real git polls a server that accepts connections, and never responds. */
@Timeout(60)
final class FollowRunnerTest {
    private final RunnerTestContext context = new RunnerTestContext();
    private final FakeManager manager = context.manager;

    @TempDir
    Path root;

    @AfterEach
    void stop() throws InterruptedException {
        context.stop();
    }

    @Test
    void deletesWhatAKilledDaemonLeftAndHasNoThreadWithoutStacks() throws Exception {
        Files.createDirectories(root.resolve("checkouts/old"));
        Files.createDirectories(root.resolve("git/old"));
        addRunner();
        context.tick();
        assertThat(root).isEmptyDirectory();
        assertThat(manager.threads()).isEmpty();
    }

    @Test
    void aFormerLeaderEndsGitAndRecordsNothing() throws Exception {
        addRunner();
        try (ServerSocket server = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            server.setSoTimeout(30_000);
            UpdateFollowedStacks.Builder change =
                    UpdateFollowedStacks.newBuilder().setStack("shop");
            change.getFollowBuilder()
                    .getSettingsBuilder()
                    .getSourceBuilder()
                    .setUrl("https://127.0.0.1:" + server.getLocalPort() + "/shop.git");
            var _ = manager.execute(
                    Command.newBuilder().setUpdateFollowedStacks(change).build());
            for (int term = 0; term < 2; term++) {
                manager.lead();
                context.host.check(manager);
                try (Socket git = server.accept()) {
                    git.setSoTimeout(20_000);
                    assertThat(git.getInputStream().read())
                            .as("a TLS handshake")
                            .isEqualTo(0x16);
                    manager.follow();
                    context.host.check(manager);
                    manager.settle();
                    assertThat(root.resolve("git")).as("the credentials").isEmptyDirectory();
                    // Returns when git has ended.
                    var _ = git.getInputStream().readAllBytes();
                }
            }
        }
        assertThat(manager.commands()).isOne();
    }

    private void addRunner() {
        context.host.add(new FollowRunner(root, root, (_, _) -> {
            throw new IOException("no commit can be deployed");
        }));
    }
}
