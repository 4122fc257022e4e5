package io.skep.engine.container;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.common.EngineEvent;
import io.skep.common.EngineException;
import io.skep.common.EngineException.Kind;
import io.skep.common.container.OutputStreamKind;
import io.skep.containerd.ContainerdTasks;
import io.skep.engine.record.Config;
import io.skep.engine.record.ExecConfig;
import io.skep.engine.record.HostConfig;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardWatchEventKinds;
import java.nio.file.WatchService;
import java.time.Duration;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.FutureTask;
import java.util.concurrent.TimeUnit;
import java.util.concurrent.locks.LockSupport;
import java.util.function.Supplier;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Exec processes in real containers. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(120)
@Tag("privileged")
final class ExecsTest {
    private TestEngine engine;
    private Container container;

    @BeforeAll
    void startContainerd() throws Exception {
        engine = new TestEngine();
    }

    @AfterAll
    void stopContainerd() throws IOException {
        engine.close();
    }

    @BeforeEach
    void createContainer() {
        container = engine.containers()
                .create(
                        "",
                        TestEngine.createRequest(
                                HostConfig.getDefaultInstance(),
                                Config.newBuilder()
                                        .addAllCmd(List.of("sleep", "100000"))
                                        .addEnv("A=container")
                                        .addEnv("B=container")
                                        .setWorkingDir("/etc")
                                        .build()),
                        "");
        container.start();
    }

    @AfterEach
    void removeContainers() throws InterruptedException {
        engine.clear();
    }

    /** The output of a process, by stream. */
    private static final class CapturedOutput implements ProcessOutput.Listener {
        final ByteArrayOutputStream out = new ByteArrayOutputStream();
        final ByteArrayOutputStream err = new ByteArrayOutputStream();
        final CompletableFuture<Void> ended = new CompletableFuture<>();

        @Override
        public synchronized void bytes(OutputStreamKind stream, byte[] bytes, int length) {
            (stream == OutputStreamKind.STDOUT ? out : err).write(bytes, 0, length);
        }

        @Override
        public void end() {
            ended.complete(null);
        }

        synchronized String out() {
            return out.toString(StandardCharsets.UTF_8);
        }
    }

    private static ExecConfig.Builder command(String... command) {
        return ExecConfig.newBuilder()
                .addAllCmd(Arrays.asList(command))
                .setAttachStdout(true)
                .setAttachStderr(true);
    }

    private int run(ExecConfig config, CapturedOutput heard) throws Exception {
        Exec exec = engine.instance.execs.create(container, config);
        exec.listen(heard);
        exec.start(0, 0);
        int code = exec.exit().get(60, TimeUnit.SECONDS);
        heard.ended.get(60, TimeUnit.SECONDS);
        return code;
    }

    @Test
    void anExecThatMeetsTheExitOfItsContainerIsToldThatItIsNotRunning() throws Exception {
        Exec exec = engine.execs().create(container, command("true").build());
        // Without a permit, the exit is not recorded yet.
        List<OperationLimit.Permit> permits = new ArrayList<>();
        for (int i = 0; i < 2 * Runtime.getRuntime().availableProcessors(); i++) {
            permits.add(engine.instance.context.cleanups().acquire());
        }
        ContainerdTasks tasks = new ContainerdTasks(engine.instance.context.containerd(), Duration.ofMinutes(1));
        tasks.kill(container.id(), "", SignalNames.KILL, false);
        tasks.await(container.id(), "");
        tasks.delete(container.id());

        assertThatThrownBy(() -> exec.start(0, 0))
                .isInstanceOfSatisfying(
                        EngineException.class, e -> assertThat(e.kind()).isEqualTo(Kind.CONFLICT))
                .hasMessageContaining("is not running");
        permits.forEach(OperationLimit.Permit::close);
    }

    /** Health checks would otherwise keep an SD card busy with the file system's journal. */
    @ParameterizedTest
    @ValueSource(strings = {"crun", "runc"})
    void aProcessAndItsChildrenHaveTheOomScoreOfTheContainer(String runtime) throws Exception {
        container = engine.startSleeper(
                HostConfig.newBuilder().setRuntime(runtime).setOomScoreAdj(700).build());
        Exec exec = engine.execs()
                .create(
                        container,
                        command("sh", "-c", "cat - /proc/self/oom_score_adj /proc/$$/oom_score_adj; true")
                                .setAttachStdin(true)
                                .build());
        CapturedOutput output = new CapturedOutput();
        try (var _ = exec.listen(output)) {
            exec.start(0, 0);
            exec.closeInput();
            output.ended.get();
        }
        assertThat(output.out()).isEqualTo("700\n700\n");
    }

    @Test
    void theShimsTemporaryFileIsInTheExecRoot() throws Exception {
        Path directory = engine.fixture.directory.resolve("run/containerd");
        try (WatchService created = directory.getFileSystem().newWatchService()) {
            directory.register(created, StandardWatchEventKinds.ENTRY_CREATE);

            out(command("true"));

            assertThat(created.take().pollEvents())
                    .anyMatch(event -> event.context().toString().startsWith("runc-process"));
        }
    }

    @Test
    void worksAfterADeviceWasUnplugged() throws Exception {
        Path stick = Files.createSymbolicLink(engine.fixture.directory.resolve("stick"), Path.of("/dev/zero"));
        HostConfig.Builder host = HostConfig.newBuilder();
        host.getResourcesBuilder()
                .addDevicesBuilder()
                .setPathOnHost(stick.toString())
                .setPathInContainer("/dev/stick");
        container = engine.containers().create("", TestEngine.createRequest(host.build(), "sleep", "100000"), "");
        container.start();
        Files.delete(stick);

        assertThat(out(command("echo", "alive"))).isEqualTo("alive\n");
    }

    private String out(ExecConfig.Builder config) throws Exception {
        CapturedOutput heard = new CapturedOutput();
        assertThat(run(config.build(), heard)).isZero();
        return heard.out();
    }

    @Test
    void reportsOutputAndExitCode() throws Exception {
        CapturedOutput heard = new CapturedOutput();
        assertThat(run(command("sh", "-c", "echo out; echo err >&2; exit 42").build(), heard))
                .isEqualTo(42);
        assertThat(heard.out()).isEqualTo("out\n");
        assertThat(heard.err.toString(StandardCharsets.UTF_8)).isEqualTo("err\n");
        EngineEvent event = engine.awaitEvent(each -> each.action().equals("exec_die"));
        assertThat(event.attributes()).containsEntry("exitCode", "42").containsKey("execID");
        Exec exec =
                engine.instance.execs.require(String.valueOf(event.attributes().get("execID")));
        assertThat(exec.inspect().getExitCode()).isEqualTo(42);
        assertThat(exec.inspect().getRunning()).isFalse();
        assertThat(exec.inspect().getProcessConfig().getEntrypoint()).isEqualTo("sh");
        assertThatThrownBy(() -> exec.start(0, 0)).hasMessage("Error: Exec command " + exec.id() + " has already run");
        assertThat(engine.fixture
                        .directory
                        .resolve("pipes")
                        .resolve(container.id())
                        .resolve(exec.id()))
                .doesNotExist();
    }

    @Test
    void inheritsEnvironmentWorkingDirectoryAndUser() throws Exception {
        assertThat(out(command("sh", "-c", "echo $A $B $PWD; id -u"))).isEqualTo("container container /etc\n0\n");
        assertThat(out(command("sh", "-c", "echo $A $B $C $PWD; id")
                        .addEnv("B=exec")
                        .addEnv("C=exec")
                        .setWorkingDir("/home")
                        .setUser("bee")))
                .isEqualTo("container exec exec /home\nuid=1234(bee) gid=2345(hive) groups=2345(hive),3456(swarm)\n");
        assertThatThrownBy(() -> out(command("id").setUser("wasp")))
                .hasMessage("unable to find user wasp: no matching entries in passwd file");
    }

    @Test
    void inheritsPrivilegesUnlessPrivileged() throws Exception {
        String normal = out(command("grep", "CapEff", "/proc/self/status"));
        String privileged = out(command("grep", "CapEff", "/proc/self/status").setPrivileged(true));
        assertThat(normal).contains("00000000a80425fb");
        assertThat(privileged).isNotEqualTo(normal);
    }

    @Test
    void forwardsStdin() throws Exception {
        Exec exec = engine.instance.execs.create(
                container, command("cat").setAttachStdin(true).build());
        CapturedOutput heard = new CapturedOutput();
        exec.listen(heard);
        exec.start(0, 0);
        byte[] sent = "y".repeat(500_000).getBytes(StandardCharsets.UTF_8);
        assertThat(exec.writeInput(sent, 0, sent.length)).isTrue();
        exec.closeInput();
        assertThat(exec.exit().get(60, TimeUnit.SECONDS)).isZero();
        heard.ended.get(60, TimeUnit.SECONDS);
        assertThat(heard.out.toByteArray()).isEqualTo(sent);
        assertThat(exec.writeInput(sent, 0, sent.length)).isFalse();
    }

    @Test
    void earlyResizeWaitsForStart() throws Exception {
        Exec exec = engine.instance.execs.create(
                container,
                command("sh", "-c", "read go; [ \"$(stty size)\" = '44 111' ]")
                        .setTty(true)
                        .setAttachStdin(true)
                        .build());
        Thread starting = Thread.startVirtualThread(() -> exec.start(33, 99));
        exec.resize(44, 111);
        starting.join();
        exec.writeInput(new byte[] {'\n'}, 0, 1);
        assertThat(exec.exit().get(60, TimeUnit.SECONDS)).isZero();
    }

    @Test
    void ttyHasRequestedSize() throws Exception {
        Exec exec = engine.instance.execs.create(
                container,
                command("sh", "-c", "read go; stty size; read go; stty size; echo $TERM")
                        .setTty(true)
                        .setAttachStdin(true)
                        .addConsoleSize(33)
                        .addConsoleSize(99)
                        .build());
        CapturedOutput heard = new CapturedOutput();
        exec.listen(heard);
        exec.start(0, 0);
        exec.writeInput(new byte[] {'\n'}, 0, 1);
        while (!heard.out().contains("33 99")) {
            assertThat(exec.exit()).isNotDone();
            Thread.onSpinWait();
        }
        exec.resize(44, 111);
        exec.writeInput(new byte[] {'\n'}, 0, 1);
        assertThat(exec.exit().get(60, TimeUnit.SECONDS)).isZero();
        heard.ended.get(60, TimeUnit.SECONDS);
        assertThat(heard.out()).contains("44 111").contains("xterm");
        assertThatThrownBy(() -> exec.resize(1, 1)).hasMessage("exec " + exec.id() + " is not running");
    }

    @Test
    void startFailureGivesShellExitCode() throws Exception {
        Exec missing = engine.instance.execs.create(container, command("nosuch").build());
        assertThatThrownBy(() -> missing.start(0, 0))
                .isInstanceOfSatisfying(
                        EngineException.class, e -> assertThat(e.kind()).isEqualTo(Kind.INVALID))
                .hasMessageContaining("executable file `nosuch` not found in $PATH");
        assertThat(missing.inspect().getExitCode()).isEqualTo(127);
        Exec directory = engine.instance.execs.create(container, command("/etc").build());
        assertThatThrownBy(() -> directory.start(0, 0)).isInstanceOf(EngineException.class);
        assertThat(directory.inspect().getExitCode()).isEqualTo(126);
        assertThatThrownBy(() -> engine.instance.execs.create(container, ExecConfig.getDefaultInstance()))
                .hasMessage("No exec command specified");
        assertThatThrownBy(() -> engine.instance.execs.require("feed")).hasMessage("No such exec instance: feed");
    }

    @Test
    void exitsWithItsContainer() throws Exception {
        Exec exec = engine.instance.execs.create(
                container, command("sleep", "100000").build());
        Exec never = engine.instance.execs.create(container, command("true").build());
        assertThat(engine.instance.execs.activeIds(container)).containsExactlyInAnyOrder(exec.id(), never.id());
        exec.start(0, 0);
        assertThat(exec.inspect().getPid()).isPositive();
        assertThatThrownBy(() -> exec.start(0, 0))
                .hasMessage("Error: Exec command " + exec.id() + " is already running");
        container.pause();
        assertThatThrownBy(() -> never.start(0, 0))
                .hasMessage("Container " + container.id() + " is paused, unpause the container before exec");
        container.unpause();
        container.kill("KILL");
        assertThat(exec.exit().get(60, TimeUnit.SECONDS)).isEqualTo(137);
        container.waitFor("not-running").get(60, TimeUnit.SECONDS);
        assertThat(engine.instance.execs.activeIds(container)).isEmpty();
        assertThatThrownBy(() -> never.start(0, 0))
                .isInstanceOfSatisfying(
                        EngineException.class, e -> assertThat(e.kind()).isEqualTo(Kind.CONFLICT))
                .hasMessage("container " + container.id() + " is not running");
    }

    @Test
    void waitsForTheEndOfABriefPause() throws Exception {
        Exec early = engine.instance.execs.create(container, command("true").build());
        container.pauseBriefly();
        FutureTask<Integer> started = startAndAwaitBlocked(() -> early);
        FutureTask<Integer> created = startAndAwaitBlocked(() -> engine.instance.execs.create(
                container, command("sh", "-c", "exit 1").build()));
        container.unpause();
        assertThat(started.get(60, TimeUnit.SECONDS)).isEqualTo(0);
        assertThat(created.get(60, TimeUnit.SECONDS)).isEqualTo(1);
    }

    private static FutureTask<Integer> startAndAwaitBlocked(Supplier<Exec> process) {
        FutureTask<Integer> exit = new FutureTask<>(() -> {
            Exec exec = process.get();
            exec.start(0, 0);
            return exec.exit().get();
        });
        Thread thread = Thread.startVirtualThread(exit);
        while (thread.isAlive() && thread.getState() != Thread.State.TIMED_WAITING) {
            Thread.onSpinWait();
        }
        return exit;
    }

    @Test
    void pauseNeverFreezesAStartingProcess() throws Exception {
        for (int round = 0; round < 20; round++) {
            Exec exec = engine.instance.execs.create(container, command("true").build());
            FutureTask<Boolean> start = new FutureTask<>(() -> {
                try {
                    exec.start(0, 0);
                    return true;
                } catch (EngineException e) {
                    assertThat(e).hasMessageContaining("is paused, unpause the container before exec");
                    return false;
                }
            });
            Thread.startVirtualThread(start);
            // Each round pauses in another phase of the start.
            LockSupport.parkNanos(TimeUnit.MILLISECONDS.toNanos(2L * round));
            container.pause();
            boolean started = start.get(30, TimeUnit.SECONDS);
            container.unpause();
            if (started) {
                assertThat(exec.exit().get(60, TimeUnit.SECONDS)).isZero();
            }
        }
    }

    @Test
    void survivesEngineRestart() throws Exception {
        Exec exec = engine.instance.execs.create(
                container,
                command(
                                "sh",
                                "-c",
                                "while [ ! -e /go ]; do sleep 0.02; done; yes | head -c 1000000; touch /done;"
                                        + " while [ ! -e /end ]; do sleep 0.02; done")
                        .build());
        exec.start(0, 0);
        engine.restart();
        container = engine.containers().require(container.id());
        // The output exceeds the pipe capacity, so the process exits only if the pipe is drained.
        out(command("sh", "-c", "touch /go; while [ ! -e /done ]; do sleep 0.02; done; touch /end"));
        Path process = Path.of("/proc", Integer.toString(exec.inspect().getPid()));
        while (Files.exists(process)) {
            Thread.onSpinWait();
        }
        assertThatThrownBy(() -> engine.instance.execs.require(exec.id())).isInstanceOf(EngineException.class);
    }
}
