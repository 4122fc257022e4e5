package io.skep.engine.container;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatCode;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.EngineException;
import io.skep.common.Times;
import io.skep.engine.log.LogOptions;
import io.skep.engine.record.Config;
import io.skep.engine.record.ContainerStatus;
import io.skep.engine.record.CreateContainer;
import io.skep.engine.record.HostConfig;
import io.skep.engine.record.Resources;
import io.skep.engine.record.RestartPolicy;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import org.assertj.core.api.ThrowableAssert.ThrowingCallable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Container exits, their notification, and restarts. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(120)
@Tag("privileged")
final class ContainerExitTest {
    private static final HostConfig ALWAYS = HostConfig.newBuilder()
            .setRestartPolicy(RestartPolicy.newBuilder().setName("always"))
            .build();

    private TestEngine engine;

    @BeforeAll
    void start() throws Exception {
        engine = new TestEngine();
    }

    @AfterAll
    void stop() throws IOException {
        engine.close();
    }

    @AfterEach
    void removeAll() throws InterruptedException {
        engine.clear();
    }

    private static ContainerStatus status(Container container) {
        return container.record().getState().getStatus();
    }

    private static int await(CompletableFuture<Integer> exit) throws Exception {
        return exit.get(60, TimeUnit.SECONDS);
    }

    @Test
    void killReturnsAfterExit() throws Exception {
        Container container = engine.startSleeper(HostConfig.getDefaultInstance());
        container.kill("KILL");
        assertThat(status(container)).isEqualTo(ContainerStatus.EXITED);
        engine.containers().remove(container, false, false);
        assertThat(engine.containers().all()).isEmpty();
    }

    @Test
    void theFirstOutputIsNotOlderThanTheStart() throws Exception {
        Container container = engine.containers().create("", TestEngine.createRequest("echo", "line"), "");
        for (int run = 0; run < 10; run++) {
            CompletableFuture<Integer> exit = container.waitFor("next-exit");
            container.start();
            await(exit);
            Instant since = Times.of(container.record().getState().getStartedAt());
            assertThat(TestEngine.log(container, new LogOptions(true, true, true, -1, since, null)))
                    .containsExactly("line");
        }
    }

    @Test
    void aStopWaitsForAStartInProgress() throws Exception {
        Container container = engine.containers().create("", TestEngine.createRequest("sleep", "1000"), "");
        FutureTask<Boolean> stop = new FutureTask<>(() -> {
            container.stop("", Duration.ZERO);
            return true;
        });
        engine.onAttach = () -> {
            Thread stopper = Thread.ofPlatform().start(stop);
            while (stopper.isAlive() && stopper.getState() != Thread.State.WAITING) {
                Thread.onSpinWait();
            }
        };
        try {
            container.start();
        } finally {
            engine.onAttach = () -> {};
        }
        stop.get(60, TimeUnit.SECONDS);
        assertThat(status(container)).isEqualTo(ContainerStatus.EXITED);
    }

    @Test
    void concurrentRemovalsSucceedAndRemoveOnce() throws Exception {
        Container container = engine.startSleeper(HostConfig.getDefaultInstance());
        Callable<Boolean> removal = () -> {
            engine.containers().ensureRemoved(container);
            return engine.containers().all().isEmpty();
        };
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            for (Future<Boolean> gone : threads.invokeAll(Collections.nCopies(4, removal))) {
                assertThat(gone.get()).isTrue();
            }
        }
        assertThat(removal.call()).isTrue();
        assertThat(engine.events)
                .filteredOn(event -> event.action().equals("destroy"))
                .hasSize(1);
        assertThat(engine.fixture.directory.resolve("containers")).isEmptyDirectory();
    }

    private Container trapping(String signal, String stopSignal) throws Exception {
        CreateContainer asked = TestEngine.createRequest(
                ALWAYS,
                Config.newBuilder()
                        .setStopSignal(stopSignal)
                        .addAllCmd(List.of(
                                "sh", "-c", "trap 'exit 3' " + signal + "; echo up; while true; do sleep 0.05; done"))
                        .build());
        Container container = engine.containers().create("", asked, "");
        container.start();
        TestEngine.awaitLine(container, "up");
        return container;
    }

    private Container stoppingSlowly(String policy) throws Exception {
        CreateContainer asked = TestEngine.createRequest(
                HostConfig.newBuilder()
                        .setRestartPolicy(RestartPolicy.newBuilder().setName(policy))
                        .build(),
                Config.newBuilder()
                        .setStopSignal("SIGUSR1")
                        .addAllCmd(
                                List.of(
                                        "sh",
                                        "-c",
                                        "trap 'sleep 0.2; echo flushed; exit 0' USR1; echo up; while true; do sleep 0.05; done"))
                        .build());
        Container container = engine.containers().create("", asked, "");
        container.start();
        TestEngine.awaitLine(container, "up");
        return container;
    }

    @Test
    void hostShutdownStopsGracefullyAndKeepsRestartPolicies() throws Exception {
        Container once = stoppingSlowly("no");
        List<Container> returning = List.of(stoppingSlowly("unless-stopped"), stoppingSlowly("on-failure"));
        Container stoppedBefore = stoppingSlowly("unless-stopped");
        stoppedBefore.stop("", null);
        Container deaf = engine.startSleeper(HostConfig.getDefaultInstance());

        engine.containers().beginShutdown();
        engine.containers().stopForShutdown(each -> each == deaf ? Duration.ofMillis(100) : each.stopTimeout());
        assertThat(engine.containers().all()).allMatch(each -> status(each) == ContainerStatus.EXITED);
        assertThatThrownBy(once::start).hasMessageEndingWith("the host is shutting down");

        engine.events.clear();
        engine.restart();
        engine.awaitEvent(event -> event.action().equals("start"));
        engine.awaitEvent(event -> event.action().equals("start"));
        assertThat(engine.containers().all().stream().filter(Container::isRunning))
                .extracting(Container::id)
                .containsExactlyInAnyOrderElementsOf(
                        returning.stream().map(Container::id).toList());
        Container after = engine.containers().require(once.id());
        assertThat(TestEngine.log(after)).containsExactly("up", "flushed");
        assertThat(after.record().getState().getExitCode()).isZero();
        assertThat(engine.containers().require(deaf.id()).record().getState().getExitCode())
                .isEqualTo(137);
    }

    @Test
    void usesConfiguredStopSignal() throws Exception {
        for (String[] each : new String[][] {{"QUIT", "SIGQUIT"}, {"TERM", ""}, {"USR1", ""}}) {
            Container stopped = trapping(each[0], each[1]);
            CompletableFuture<Integer> exit = stopped.waitFor("next-exit");
            stopped.kill(each[0]);
            assertThat(await(exit)).isEqualTo(3);
            assertThat(status(stopped)).isEqualTo(ContainerStatus.EXITED);
        }
        Container again = trapping("TERM", "SIGQUIT");
        CompletableFuture<Integer> exit = again.waitFor("next-exit");
        again.kill("TERM");
        assertThat(await(exit)).isEqualTo(3);
        assertThat(status(again)).isIn(ContainerStatus.RESTARTING, ContainerStatus.RUNNING);
    }

    @Test
    void waitReportsEachExitOnce() throws Exception {
        Container container = engine.containers()
                .create("", TestEngine.createRequest(ALWAYS, "sh", "-c", "echo >> /runs; exit 5"), "");
        container.start();
        assertThat(await(container.waitFor("not-running"))).isEqualTo(5);
        assertThat(await(container.waitFor("not-running"))).isEqualTo(5);
        container.stop("", Duration.ZERO);

        Container counts = engine.containers()
                .create(
                        "",
                        TestEngine.createRequest(
                                "sh",
                                "-c",
                                "echo >> /runs; trap 'exit $(cat /runs | tr -d x | grep -c \"\")' TERM; echo up;"
                                        + " while true; do sleep 0.02; done"),
                        "");
        counts.start();
        for (int run = 1; run <= 5; run++) {
            int runs = run;
            int[] seen = {0};
            counts.log().read(TestEngine.FOLLOW, lines -> (seen[0] += lines.size()) < runs);
            CompletableFuture<Integer> exit = counts.waitFor("not-running");
            counts.restart("", null);
            assertThat(await(exit)).isEqualTo(run);
        }
    }

    @Test
    void userRestartIsNotReportedAsExited() throws Exception {
        Container container =
                engine.startSleeper(HostConfig.newBuilder().setAutoRemove(true).build());
        CompletableFuture<ContainerStatus> between = new CompletableFuture<>();
        try (AutoCloseable _ = engine.listeners.listen(event -> {
            if (event.action().equals("die")) {
                between.complete(status(container));
            }
        })) {
            container.restart("KILL", null);
        }
        assertThat(between).isCompletedWithValue(ContainerStatus.RESTARTING);
        assertThat(status(container)).isEqualTo(ContainerStatus.RUNNING);
        assertThat(engine.containers().require(container.id())).isSameAs(container);
    }

    @Test
    void anEventFollowsAStopBetweenTwoRuns() throws Exception {
        Container container =
                engine.containers().create("", TestEngine.createRequest(ALWAYS, "sh", "-c", "exit 1"), "");
        container.start();
        // The delay before the next run has then grown to 800 ms.
        for (int run = 0; run < 4; run++) {
            engine.awaitEvent(
                    event -> event.action().equals("die") && event.id().equals(container.id()));
        }

        assertExitIsAnnounced(container, () -> container.stop("", Duration.ZERO));
    }

    @Test
    void anEventFollowsTheLastRestartThatFails() throws Exception {
        HostConfig once = HostConfig.newBuilder()
                .setRestartPolicy(
                        RestartPolicy.newBuilder().setName("on-failure").setMaximumRetryCount(1))
                .build();
        Container container = engine.containers()
                .create("", TestEngine.createRequest(once, "/bin/sh", "-c", "rm /bin/sh; exit 1"), "");

        assertExitIsAnnounced(container, container::start);
    }

    @Test
    void anEventFollowsAUsersRestartThatFails() throws Exception {
        Container container = engine.containers()
                .create("", TestEngine.createRequest("/bin/sh", "-c", "rm /bin/sh; echo up; sleep 600"), "");
        container.start();
        container.log().read(TestEngine.FOLLOW, List::isEmpty);

        assertExitIsAnnounced(
                container,
                () -> assertThatThrownBy(() -> container.restart("KILL", null)).hasMessageContaining("/bin/sh"));
    }

    /** Observers read a container's state only at its events. */
    private void assertExitIsAnnounced(Container container, ThrowingCallable action) throws Exception {
        CompletableFuture<String> announced = new CompletableFuture<>();
        try (AutoCloseable _ = engine.listeners.listen(event -> {
            if (status(container) == ContainerStatus.EXITED) {
                announced.complete(event.action());
            }
        })) {
            assertThatCode(action).doesNotThrowAnyException();
            assertThat(announced.get(30, TimeUnit.SECONDS)).isIn("die", "stop");
        }
    }

    @Test
    void forcedRemovalSucceedsAfterAutoRemove() throws Exception {
        for (int i = 0; i < 10; i++) {
            Container container = engine.startSleeper(
                    HostConfig.newBuilder().setAutoRemove(true).build());

            engine.containers().remove(container, true, true);

            assertThat(engine.containers().all()).doesNotContain(container);
        }
    }

    @Test
    void startupAppliesRestartPolicyAndAutoRemove() throws Exception {
        HostConfig removed = HostConfig.newBuilder().setAutoRemove(true).build();
        Container always = engine.startSleeper(ALWAYS);
        Container unlessStopped = engine.startSleeper(HostConfig.newBuilder()
                .setRestartPolicy(RestartPolicy.newBuilder().setName("unless-stopped"))
                .build());
        always.stop("", Duration.ZERO);
        unlessStopped.stop("", Duration.ZERO);
        Container never = engine.containers().create("", TestEngine.createRequest(ALWAYS, "sleep", "1000"), "");
        engine.containers().create("made", TestEngine.createRequest(removed, "true"), "");
        Container job = engine.containers().create("job", TestEngine.createRequest(removed, "sleep", "1000"), "");
        job.start();
        engine.crash();
        // Simulates a power loss: no engine handles this exit.
        Files.writeString(
                Path.of("/proc", Integer.toString(job.record().getState().getPid()), "oom_score_adj"), "0");
        new ProcessBuilder(
                        "kill", "-9", Integer.toString(job.record().getState().getPid()))
                .start()
                .waitFor();
        engine.events.clear();
        engine.recover();
        engine.awaitEvent(event -> event.action().equals("start") && event.id().equals(always.id()));
        assertThat(status(engine.containers().require(always.id()))).isEqualTo(ContainerStatus.RUNNING);
        assertThat(status(engine.containers().require(unlessStopped.id()))).isEqualTo(ContainerStatus.EXITED);
        assertThat(status(engine.containers().require(never.id()))).isEqualTo(ContainerStatus.CREATED);
        for (String name : List.of("made", "job")) {
            while (engine.containers().all().stream()
                    .anyMatch(each -> each.record().getName().equals(name))) {
                engine.awaitEvent(event -> event.action().equals("destroy"));
            }
            engine.containers().create(name, TestEngine.createRequest("true"), "");
        }
    }

    @Test
    void exitingContainerHasNoProcessList() throws Exception {
        Container container = engine.containers().create("", TestEngine.createRequest("true"), "");
        CompletableFuture<Void> ending = engine.hangAtNextDetach();
        container.start();
        ending.get(60, TimeUnit.SECONDS);
        assertThatThrownBy(() -> container.processes(""))
                .isInstanceOfSatisfying(
                        EngineException.class, e -> assertThat(e.kind()).isEqualTo(EngineException.Kind.CONFLICT))
                .hasMessage("container " + container.id() + " is not running");
        engine.restart();
    }

    @Test
    void isCleaningUpOnlyAfterItsProcessHasExited() throws Exception {
        Container container = engine.startSleeper(HostConfig.getDefaultInstance());
        assertThat(container.isCleaningUp()).isFalse();
        CompletableFuture<Void> ending = engine.hangAtNextDetach();
        ProcessHandle.of(container.record().getState().getPid()).orElseThrow().destroyForcibly();
        ending.get(60, TimeUnit.SECONDS);
        assertThat(container.isCleaningUp()).isTrue();
        engine.restart();
    }

    @Test
    void recordsExitWhenCleanupFails() throws Exception {
        Container container = engine.startSleeper(HostConfig.getDefaultInstance());
        engine.failingDetaches.set(2);
        container.kill("KILL");
        assertThat(status(container)).isEqualTo(ContainerStatus.EXITED);
        engine.hangAtNextDetach().get(60, TimeUnit.SECONDS);
        assertThat(engine.failingDetaches).hasValue(0);
        engine.restart();
    }

    @Test
    void containerWithUnhandledExitCanBePausedAndRead() throws Exception {
        HostConfig host = HostConfig.newBuilder().setPidMode("host").build();
        // A process that outlives init holds the output open, which delays exit handling.
        Container container = engine.containers()
                .create("", TestEngine.createRequest(host, "sh", "-c", "echo made > /x; sleep 1000 & echo up"), "");
        container.start();
        Path process =
                Path.of("/proc", Integer.toString(container.record().getState().getPid()), "root/x");
        while (Files.exists(process)) {
            Thread.onSpinWait();
        }
        container.pauseForCommit(true).close();
        assertThat(container.files().stat("/x").sizeBytes()).isEqualTo(5);
    }

    @ParameterizedTest
    @ValueSource(strings = {"crun", "runc"})
    void negativeValuesRemoveLimits(String runtime) throws Exception {
        Resources limited = Resources.newBuilder()
                .setCpuPeriod(100_000)
                .setCpuQuota(50_000)
                .setPidsLimit(17)
                .build();
        Container container = engine.startSleeper(HostConfig.newBuilder()
                .setRuntime(runtime)
                .setResources(limited)
                .build());
        assertThat(quota(container)).isEqualTo("50000");
        container.update(limited.toBuilder().setCpuQuota(-1).setPidsLimit(-1).build(), null);
        assertThat(quota(container)).isIn("-1", "max");
        String controller = engine.host.unifiedCgroups() ? "" : "pids";
        assertThat(Path.of("/sys/fs/cgroup", controller, "skep-test", container.id(), "pids.max"))
                .hasContent("max");
    }

    @Test
    void startsWithUnlimitedResources() throws Exception {
        Container container = engine.startSleeper(HostConfig.newBuilder()
                .setResources(Resources.newBuilder().setCpuQuota(-1).setPidsLimit(-1))
                .build());
        assertThat(quota(container)).isIn("-1", "max");
    }

    /** Reads the CPU quota from cgroup v1 or v2. */
    private static String quota(Container container) throws IOException {
        Path groups = Path.of("/sys/fs/cgroup");
        for (Path file : List.of(
                groups.resolve("skep-test/" + container.id() + "/cpu.max"),
                groups.resolve("cpu/skep-test/" + container.id() + "/cpu.cfs_quota_us"))) {
            if (Files.exists(file)) {
                return Files.readString(file).strip().split(" ", -1)[0];
            }
        }
        throw new AssertionError("no control group of " + container.id());
    }
}
