package io.skep.engine.container;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.EngineException;
import io.skep.common.container.OutputStreamKind;
import io.skep.containerd.ContainerdTasks;
import io.skep.engine.log.LogOptions;
import io.skep.engine.record.Config;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.CreateContainer;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.LogConfig;
import io.skep.engine.record.RestartPolicy;
import io.skep.engine.runtime.Runtimes;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;

/** Containers against a real containerd; networks and volumes have tests of their own. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(120)
@Tag("privileged")
final class ContainersTest {
    private TestEngine engine;

    @BeforeAll
    void start() throws Exception {
        engine = new TestEngine(Config.newBuilder()
                .addCmd("sh")
                .addEnv("A=image")
                .addEnv("B=image")
                .build());
    }

    @AfterAll
    void stop() throws IOException {
        engine.close();
    }

    @AfterEach
    void removeAll() throws InterruptedException {
        engine.clear();
    }

    private static CreateContainer restarting(String policy, int times, String... command) {
        return TestEngine.createRequest(command).toBuilder()
                .setHostConfig(HostConfig.newBuilder()
                        .setRestartPolicy(
                                RestartPolicy.newBuilder().setName(policy).setMaximumRetryCount(times)))
                .build();
    }

    private static int await(CompletableFuture<Integer> exit) throws Exception {
        return exit.get(60, TimeUnit.SECONDS);
    }

    private static ContainerStatus status(Container container) {
        return container.record().getState().getStatus();
    }

    @Test
    void keepsFilesAcrossRuns() throws Exception {
        Container container = engine.containers()
                .create(
                        "twice",
                        TestEngine.createRequest("sh", "-c", "echo run >> /runs; cat /runs; echo $A $B; exit 3"),
                        "");
        assertThat(engine.containers().require("/twice")).isSameAs(container);
        assertThat(engine.containers().require(container.id().substring(0, 5))).isSameAs(container);
        CompletableFuture<Integer> exit = container.waitFor("next-exit");
        container.start();
        assertThat(await(exit)).isEqualTo(3);
        assertThat(TestEngine.log(container)).containsExactly("run", "image image");
        assertThat(container.record().getState().getExitCode()).isEqualTo(3);
        exit = container.waitFor("next-exit");
        container.start();
        await(exit);
        assertThat(TestEngine.log(container)).containsExactly("run", "image image", "run", "run", "image image");
        assertThat(status(container)).isEqualTo(ContainerStatus.EXITED);
        engine.containers().remove(container, false, false);
        assertThatThrownBy(() -> engine.containers().require("twice")).hasMessage("No such container: twice");
        assertThat(engine.fixture.directory.resolve("containers").resolve(container.id()))
                .doesNotExist();
        assertThat(engine.fixture.directory.resolve("pipes").resolve(container.id()))
                .doesNotExist();
    }

    @Test
    void missingCommandGivesShellExitCode() {
        Container missing = engine.containers().create("missing", TestEngine.createRequest("/no/such"), "");
        assertThatThrownBy(missing::start)
                .isInstanceOfSatisfying(
                        EngineException.class, e -> assertThat(e.kind()).isEqualTo(EngineException.Kind.INVALID))
                .hasMessageContaining("/no/such");
        assertThat(missing.record().getState().getExitCode()).isEqualTo(127);
        assertThat(status(missing)).isEqualTo(ContainerStatus.CREATED);
        Container directory = engine.containers().create("folder", TestEngine.createRequest("/etc"), "");
        assertThatThrownBy(directory::start).isInstanceOf(EngineException.class);
        assertThat(directory.record().getState().getExitCode()).isEqualTo(126);
    }

    @Test
    void theWaitForACleanupDoesNotCountAsGracePeriod() throws Exception {
        Container polite = engine.containers()
                .create(
                        "queued",
                        TestEngine.createRequest("sh", "-c", "trap 'exit 5' TERM; echo up; sleep 600 & wait"),
                        "");
        polite.start();
        TestEngine.awaitLine(polite, "up");
        // Exhaust the cleanup permits, which expire only after the grace period.
        for (int i = 0; i < 2 * Runtime.getRuntime().availableProcessors(); i++) {
            var _ = engine.instance.context.cleanups().acquire();
        }
        polite.stop("", Duration.ofSeconds(4));
        assertThat(polite.record().getState().getExitCode()).isEqualTo(5);
        assertThat(engine.events)
                .filteredOn(event ->
                        event.id().equals(polite.id()) && event.action().equals("kill"))
                .hasSize(1);
    }

    @Test
    void stopSignalsBeforeKilling() throws Exception {
        Container polite = engine.containers()
                .create(
                        "polite",
                        TestEngine.createRequest(
                                "sh", "-c", "trap 'exit 5' TERM; echo up; while true; do sleep 0.05; done"),
                        "");
        polite.start();
        TestEngine.awaitLine(polite, "up");
        polite.stop("", null);
        assertThat(polite.record().getState().getExitCode()).isEqualTo(5);

        Container deaf = engine.containers()
                .create(
                        "deaf",
                        TestEngine.createRequest("sh", "-c", "trap '' TERM; echo up; while true; do sleep 0.05; done"),
                        "");
        deaf.start();
        TestEngine.awaitLine(deaf, "up");
        deaf.stop("", Duration.ofMillis(200));
        assertThat(deaf.record().getState().getExitCode()).isEqualTo(137);
        assertThatThrownBy(() -> deaf.stop("", null))
                .isInstanceOfSatisfying(
                        EngineException.class, e -> assertThat(e.kind()).isEqualTo(EngineException.Kind.NOT_MODIFIED));
        assertThatThrownBy(() -> deaf.kill("TERM")).hasMessage("container " + deaf.id() + " is not running");
    }

    @Test
    void appliesRestartPolicy() throws Exception {
        Container failing =
                engine.containers().create("failing", restarting("on-failure", 2, "sh", "-c", "exit 4"), "");
        CompletableFuture<Integer> over = failing.waitFor("removed");
        failing.start();
        for (int i = 0; i < 3; i++) {
            assertThat(engine.awaitEvent(event -> event.action().equals("die")).attributes())
                    .containsEntry("exitCode", "4");
        }
        assertThat(status(failing)).isEqualTo(ContainerStatus.EXITED);
        assertThat(failing.record().getState().getRestartCount()).isEqualTo(2);
        assertThat(over).isNotDone();

        Container fine = engine.containers().create("fine", restarting("on-failure", 2, "true"), "");
        fine.start();
        assertThat(await(fine.waitFor("not-running"))).isZero();
        assertThat(fine.record().getState().getRestartCount()).isZero();

        Container always = engine.containers().create("always", restarting("always", 0, "sh", "-c", "echo on"), "");
        always.start();
        int[] seen = {0};
        while (seen[0] < 2) {
            always.log().read(TestEngine.FOLLOW, lines -> (seen[0] += lines.size()) < 2);
        }
        always.stop("", Duration.ZERO);
        assertThat(status(always)).isEqualTo(ContainerStatus.EXITED);
    }

    @Test
    void attachCarriesInputAndOutput() throws Exception {
        CreateContainer asked = CreateContainer.newBuilder()
                .setConfig(Config.newBuilder()
                        .setImage("bb")
                        .addCmd("cat")
                        .setOpenStdin(true)
                        .setStdinOnce(true))
                .build();
        Container container = engine.containers().create("fed", asked, "");
        CompletableFuture<Integer> exit = container.waitFor("next-exit");
        ByteArrayOutputStream heard = new ByteArrayOutputStream();
        CompletableFuture<Void> ended = new CompletableFuture<>();
        // Clients attach before they start a container, so that they miss nothing.
        ContainerAttachment attachment = container.attach(new ProcessOutput.Listener() {
            @Override
            public void bytes(OutputStreamKind stream, byte[] bytes, int length) {
                heard.write(bytes, 0, length);
            }

            @Override
            public void end() {
                ended.complete(null);
            }
        });
        container.start();
        byte[] sent = "x".repeat(300_000).getBytes(StandardCharsets.UTF_8);
        assertThat(attachment.writeInput(sent, 0, sent.length)).isTrue();
        attachment.closeInput();
        assertThat(await(exit)).isZero();
        ended.get(60, TimeUnit.SECONDS);
        assertThat(heard.toByteArray()).isEqualTo(sent);
    }

    @Test
    void releasesClientOfContainerThatNeverStarts() throws Exception {
        CreateContainer asked = TestEngine.createRequest("/no/such").toBuilder()
                .setHostConfig(HostConfig.newBuilder().setAutoRemove(true))
                .build();
        Container container = engine.containers().create("never", asked, "");
        CompletableFuture<Void> ended = new CompletableFuture<>();
        ContainerAttachment attachment = container.attach(new ProcessOutput.Listener() {
            @Override
            public void bytes(OutputStreamKind stream, byte[] bytes, int length) {
                ended.completeExceptionally(new AssertionError("nothing runs"));
            }

            @Override
            public void end() {
                ended.complete(null);
            }
        });
        CompletableFuture<Integer> removed = container.waitFor("removed");
        assertThatThrownBy(container::start).hasMessageContaining("/no/such");
        assertThat(await(removed)).isEqualTo(127);
        ended.get(60, TimeUnit.SECONDS);
        assertThat(attachment.writeInput(new byte[1], 0, 1)).isFalse();
        assertThatThrownBy(() -> engine.containers().require("never")).hasMessage("No such container: never");
    }

    @Test
    void ttyHasOneStreamAndASize() throws Exception {
        CreateContainer asked = CreateContainer.newBuilder()
                .setConfig(Config.newBuilder()
                        .setImage("bb")
                        .setTty(true)
                        .addAllCmd(List.of("sh", "-c", "echo out; echo err >&2; echo $TERM")))
                .build();
        Container container = engine.containers().create("terminal", asked, "");
        CompletableFuture<Integer> exit = container.waitFor("next-exit");
        container.start();
        await(exit);
        assertThat(TestEngine.log(container)).containsExactly("out", "err", "xterm");
        assertThat(TestEngine.log(container, new LogOptions(false, true, false, -1, null, null)))
                .isEmpty();
    }

    @Test
    void resolvesUsersAndGroupsInImage() throws Exception {
        for (Map.Entry<String, String> each : Map.of(
                        "bee", "uid=1234(bee) gid=2345(hive) groups=2345(hive),3456(swarm)",
                        "7:8", "uid=7 gid=8",
                        "root:swarm", "uid=0(root) gid=3456(swarm)")
                .entrySet()) {
            CreateContainer asked = CreateContainer.newBuilder()
                    .setConfig(Config.newBuilder()
                            .setImage("bb")
                            .setUser(each.getKey())
                            .addCmd("id"))
                    .build();
            Container container = engine.containers().create("", asked, "");
            CompletableFuture<Integer> exit = container.waitFor("next-exit");
            container.start();
            await(exit);
            assertThat(TestEngine.log(container)).first().asString().startsWith(each.getValue());
        }
        Container nobody = engine.containers()
                .create(
                        "",
                        CreateContainer.newBuilder()
                                .setConfig(Config.newBuilder()
                                        .setImage("bb")
                                        .setUser("wasp")
                                        .addCmd("id"))
                                .build(),
                        "");
        assertThatThrownBy(nobody::start).hasMessage("unable to find user wasp: no matching entries in passwd file");
    }

    @Test
    void forcedRemovalWorksInAnyState() throws Exception {
        for (int i = 0; i < 30; i++) {
            Container container =
                    engine.containers().create("", TestEngine.createRequest("sleep", i % 2 == 0 ? "60" : "0"), "");
            container.start();
            engine.containers().remove(container, true, true);
        }
        assertThat(engine.containers().all()).isEmpty();
    }

    @Test
    void pausesAndKills() throws Exception {
        Container container = engine.containers().create("held", TestEngine.createRequest("sleep", "1000"), "");
        container.start();
        container.pause();
        assertThat(status(container)).isEqualTo(ContainerStatus.PAUSED);
        assertThatThrownBy(container::pause).hasMessage("Container " + container.id() + " is already paused");
        container.unpause();
        assertThat(status(container)).isEqualTo(ContainerStatus.RUNNING);
        container.pause();
        CompletableFuture<Integer> exit = container.waitFor("not-running");
        container.kill("KILL");
        assertThat(await(exit)).isEqualTo(137);
    }

    @Test
    void adoptsRunningContainersAfterRestart() throws Exception {
        Container speaks = engine.containers()
                .create(
                        "speaks",
                        TestEngine.createRequest(
                                "sh",
                                "-c",
                                "trap 'echo bye; exit 6' TERM; i=0; while true; do i=$((i+1));"
                                        + " echo $i; sleep 0.02; done"),
                        "");
        Container ends = engine.containers()
                .create("ends", TestEngine.createRequest("sh", "-c", "sleep 0.5; echo last; exit 9"), "");
        Container again = engine.containers().create("again", restarting("always", 0, "sleep", "0.5"), "");
        speaks.start();
        ends.start();
        again.start();
        int pid = speaks.record().getState().getPid();
        TestEngine.awaitLine(speaks, "3");
        engine.crash();
        // This container exits while no engine runs; its shim retains the exit status.
        Path process =
                Path.of("/proc", Integer.toString(ends.record().getState().getPid()));
        while (Files.exists(process)) {
            Thread.onSpinWait();
        }

        engine.recover();
        Container taken = engine.containers().require("speaks");
        assertThat(taken.record().getState().getPid()).isEqualTo(pid);
        assertThat(status(taken)).isEqualTo(ContainerStatus.RUNNING);
        assertThat(await(engine.containers().require("ends").waitFor("not-running")))
                .isEqualTo(9);
        taken.stop("", null);
        assertThat(taken.record().getState().getExitCode()).isEqualTo(6);
        List<String> lines = TestEngine.log(taken);
        assertThat(lines.getLast()).isEqualTo("bye");
        for (int i = 0; i < lines.size() - 1; i++) {
            assertThat(lines.get(i)).isEqualTo(Integer.toString(i + 1));
        }
        Container restarted = engine.containers().require("again");
        assertThat(status(restarted)).isIn(ContainerStatus.RUNNING, ContainerStatus.RESTARTING);
    }

    @Test
    void exitCodeSurvivesCrashDuringExitHandling() throws Exception {
        Container failing = engine.containers().create("failing", TestEngine.createRequest("sh", "-c", "exit 7"), "");
        CompletableFuture<Void> dealsWithIt = engine.hangAtNextDetach();
        failing.start();
        dealsWithIt.get(60, TimeUnit.SECONDS);
        engine.restart();
        Container after = engine.containers().require("failing");
        assertThat(status(after)).isEqualTo(ContainerStatus.EXITED);
        assertThat(after.record().getState().getExitCode()).isEqualTo(7);
    }

    @Test
    void appliesRestartPolicyAfterReboot() throws Exception {
        Container once = engine.containers().create("once", TestEngine.createRequest("sleep", "1000"), "");
        Container always = engine.containers().create("always", restarting("always", 0, "sleep", "1000"), "");
        once.start();
        always.start();
        engine.crash();
        ContainerdTasks tasks = new ContainerdTasks(engine.fixture.containerd, Runtimes.CALL_TIMEOUT);
        for (Container each : List.of(once, always)) {
            tasks.kill(each.id(), "", SignalNames.KILL, true);
            tasks.await(each.id(), "");
            tasks.delete(each.id());
        }

        engine.events.clear();
        CompletableFuture<Void> started = CompletableFuture.runAsync(() -> {
            try {
                while (!engine.events.take().action().equals("start")) {
                    // Skip earlier events.
                }
            } catch (InterruptedException e) {
                throw new IllegalStateException(e);
            }
        });
        engine.recover();
        started.get(60, TimeUnit.SECONDS);
        assertThat(status(engine.containers().require("once"))).isEqualTo(ContainerStatus.EXITED);
        assertThat(engine.containers().require("once").record().getState().getExitCode())
                .isEqualTo(255);
        assertThat(status(engine.containers().require("always"))).isEqualTo(ContainerStatus.RUNNING);
    }

    @Test
    void namesAreUnique() throws Exception {
        Container first = engine.containers().create("name", TestEngine.createRequest("true"), "");
        assertThatThrownBy(() -> engine.containers().create("name", TestEngine.createRequest("true"), ""))
                .hasMessage("Conflict. The container name \"/name\" is already in use by container \"" + first.id()
                        + "\". You have to remove (or rename) that container to be able to reuse that name.");
        engine.containers().rename(first, "other");
        Container second = engine.containers().create("name", TestEngine.createRequest("true"), "");
        assertThat(engine.containers().require("other")).isSameAs(first);
        assertThat(engine.containers().require("name")).isSameAs(second);
        assertThatThrownBy(() -> engine.containers().create("a/b", TestEngine.createRequest("true"), ""))
                .hasMessageStartingWith("Invalid container name (a/b)");
    }

    @Test
    void autoRemovesOnExit() throws Exception {
        Container container = engine.containers()
                .create(
                        "gone",
                        TestEngine.createRequest("true").toBuilder()
                                .setHostConfig(HostConfig.newBuilder().setAutoRemove(true))
                                .build(),
                        "");
        CompletableFuture<Integer> removed = container.waitFor("removed");
        container.start();
        assertThat(await(removed)).isZero();
        assertThatThrownBy(() -> engine.containers().require("gone")).isInstanceOf(EngineException.class);
    }

    @Test
    void rejectsUnsupportedOptions() {
        assertThatThrownBy(() -> engine.containers()
                        .create(
                                "",
                                TestEngine.createRequest("true").toBuilder()
                                        .setHostConfig(HostConfig.newBuilder()
                                                .setLogConfig(
                                                        LogConfig.newBuilder().setType("splunk")))
                                        .build(),
                                ""))
                .hasMessageContaining("no log driver named 'splunk'");
        assertThatThrownBy(() -> engine.containers()
                        .create(
                                "",
                                TestEngine.createRequest("true").toBuilder()
                                        .setHostConfig(HostConfig.newBuilder().setRuntime("kata"))
                                        .build(),
                                ""))
                .hasMessage("unknown or invalid runtime name: kata");
        CreateContainer.Builder relative = TestEngine.createRequest("true").toBuilder();
        relative.getConfigBuilder().setWorkingDir("bee");
        assertThatThrownBy(() -> engine.containers().create("", relative.build(), ""))
                .hasMessage("the working directory 'bee' is invalid, it needs to be an absolute path");
        assertThatThrownBy(() -> engine.containers().create("", restarting("sometimes", 0, "true"), ""))
                .hasMessageContaining("unknown policy 'sometimes'");
        assertThat(engine.containers().all()).isEmpty();
    }
}
