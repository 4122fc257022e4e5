package io.skep.task;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import com.google.protobuf.Duration;
import io.skep.agent.exec.TaskLogSink;
import io.skep.agent.exec.VolumeOperator;
import io.skep.agent.task.FileTaskStore;
import io.skep.agent.task.TaskManager;
import io.skep.agent.transport.ManagerTransport;
import io.skep.common.EngineException;
import io.skep.common.network.NetworkSettings;
import io.skep.engine.container.Container;
import io.skep.engine.container.TestEngine;
import io.skep.engine.device.CdiSpecs;
import io.skep.engine.device.DeviceMonitor;
import io.skep.engine.file.ContainerUser;
import io.skep.engine.record.ContainerStatus;
import io.skep.image.ImageProgress;
import io.skep.network.Networks;
import io.skep.network.kernel.NetworkNamespace;
import io.skep.task.container.TaskContainerTest;
import io.skep.task.container.TaskNode;
import io.skep.task.container.TaskTrees;
import io.skep.task.data.backup.EngineVolumeJobs;
import io.skep.task.image.TaskImages;
import io.skep.task.observer.QueueWatch;
import io.skep.task.observer.TaskCheck;
import io.skep.wire.Annotations;
import io.skep.wire.BrokenStep;
import io.skep.wire.ConfigReference;
import io.skep.wire.ConfigSpec;
import io.skep.wire.ContainerSpec;
import io.skep.wire.Driver;
import io.skep.wire.FileTarget;
import io.skep.wire.HealthConfig;
import io.skep.wire.LogMessage;
import io.skep.wire.LogSelector;
import io.skep.wire.LogStream;
import io.skep.wire.LogSubscriptionOptions;
import io.skep.wire.Mount;
import io.skep.wire.PortConfig;
import io.skep.wire.Secret;
import io.skep.wire.SecretReference;
import io.skep.wire.SecretSpec;
import io.skep.wire.StandbyTask;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.TaskStatus;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import java.io.IOException;
import java.net.InetAddress;
import java.net.ServerSocket;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Objects;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.LinkedBlockingQueue;
import java.util.concurrent.ScheduledThreadPoolExecutor;
import java.util.concurrent.Semaphore;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.Timeout;

/** Tasks as an agent assigns them, run as containers by a real containerd. */
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
@Timeout(120)
@Tag("privileged")
final class EngineExecutorTest {
    private static final TaskNode NODE = new TaskNode("bee", "x86_64", "linux");

    private TestEngine engine;
    private Worker worker;
    private final BlockingQueue<TaskStatus> statuses = new LinkedBlockingQueue<>();
    private @Nullable EngineException pullFailure;

    /** The task-running part of an agent. */
    private final class Worker implements AutoCloseable, TaskImages {
        final EngineExecutor executor;
        final EngineVolumeJobs jobs = new EngineVolumeJobs(
                engine::containers, engine::execs, engine.fixture.directory, engine.fixture.directory);
        final FileTaskStore store;
        final TaskManager manager;
        final ScheduledThreadPoolExecutor serial = new ScheduledThreadPoolExecutor(1);
        private final Set<String> running = new HashSet<>();

        Worker() throws Exception {
            Networks networks = new Networks(
                    engine.fixture.directory.resolve("networks"),
                    engine.fixture.directory,
                    NetworkNamespace.ofProcess(),
                    NetworkSettings.DEFAULT,
                    InstantSource.system(),
                    event -> {});
            executor = new EngineExecutor(
                    engine::containers,
                    () -> networks,
                    engine::volumes,
                    new TaskTrees(engine::containers, engine::volumes, _ -> new ContainerUser(0, 0, List.of(), "/")),
                    engine.fences,
                    engine.replacement,
                    jobs,
                    engine.fixture.directory.resolve("volumes"),
                    engine.fixture.directory,
                    engine.listeners,
                    this,
                    () -> {
                        throw new AssertionError("this node has no manager");
                    },
                    () -> List.of("local"),
                    new DeviceMonitor(engine.fixture.directory, new CdiSpecs(List.of())),
                    peers -> {},
                    () -> NODE,
                    files());
            store = new FileTaskStore(engine.fixture.directory.resolve("tasks"));
            manager = new TaskManager(executor, store, InstantSource.system());
            serially(() -> manager.start(serial));
        }

        @Override
        public boolean has(String image) {
            return image.equals("present");
        }

        @Override
        public void pull(String image, String auth, Consumer<ImageProgress> progress) {
            EngineException failure = pullFailure;
            if (failure != null) {
                throw failure;
            }
        }

        void serially(Runnable step) throws Exception {
            serial.submit(step).get(10, TimeUnit.SECONDS);
        }

        void assign(Task.Builder task, TaskState desired) throws Exception {
            Task built = task.setDesiredState(desired).build();
            serially(() -> manager.assign(built, this::report));
        }

        /** A running task is reported again with its reachability, which must not count as another task's start. */
        private void report(String taskId, TaskStatus status) {
            if (status.getState() != TaskState.RUNNING || running.add(taskId)) {
                statuses.add(status);
            }
        }

        @Override
        public void close() throws Exception {
            serial.shutdownNow();
            store.close();
            executor.close();
        }
    }

    private Path files() {
        return engine.fixture.directory.resolve("files");
    }

    @BeforeAll
    void startEngine() throws Exception {
        engine = new TestEngine();
    }

    @AfterAll
    void stopEngine() throws IOException {
        engine.close();
    }

    @BeforeEach
    void setUp() throws Exception {
        pullFailure = null;
        worker = new Worker();
    }

    @AfterEach
    void tearDown() throws Exception {
        worker.serially(() -> worker.manager.retain(Set.of()));
        long end = System.nanoTime() + TimeUnit.SECONDS.toNanos(30);
        while (!worker.store.load().isEmpty() && System.nanoTime() < end) {
            TimeUnit.MILLISECONDS.sleep(5);
        }
        worker.close();
        assertThat(engine.containers().all()).as("what removed tasks left").isEmpty();
        assertThat(files()).doesNotExist();
        statuses.clear();
    }

    private static Task.Builder task(String id, String... command) {
        return task(id, ContainerSpec.newBuilder(), command);
    }

    private static Task.Builder task(String id, ContainerSpec.Builder spec, String... command) {
        return TaskContainerTest.task(spec.addAllCommand(List.of(command))
                        .setStopGracePeriod(Duration.newBuilder().setSeconds(1)))
                .setId(id)
                .setStatus(TaskStatus.newBuilder().setState(TaskState.ASSIGNED));
    }

    /** Consumes status updates until one has the given state, and returns them. */
    private List<TaskStatus> until(TaskState state) throws InterruptedException {
        List<TaskStatus> seen = new ArrayList<>();
        do {
            TaskStatus next = statuses.poll(60, TimeUnit.SECONDS);
            assertThat(next).as("status after %s", seen).isNotNull();
            seen.add(next);
        } while (seen.getLast().getState() != state);
        return seen;
    }

    private List<String> log(String taskId) throws Exception {
        return TestEngine.log(engine.containers().require("web.3." + taskId));
    }

    /** A volume operation, as the agent starts it. */
    private final class Operation implements VolumeOperator.Context {
        private final BlockingQueue<VolumeReport> reports = new LinkedBlockingQueue<>();
        final VolumeOperator.Execution execution;

        Operation(VolumeOperation.Builder operation) {
            execution = worker.executor.volumeOperator().start(operation.build(), this);
        }

        @Override
        public CompletableFuture<Boolean> report(VolumeReport report) {
            if (report.getState() != VolumeReport.State.RUNNING) {
                reports.add(report);
            }
            return CompletableFuture.completedFuture(true);
        }

        @Override
        public ManagerTransport.Connection connect(String managerId) throws IOException {
            throw new IOException("no manager");
        }

        String next() throws InterruptedException {
            VolumeReport report = reports.take();
            return (report.getState() + " " + report.getError()).strip();
        }
    }

    @Test
    void pullAheadFailsOnlyWithoutALocalImage() throws Exception {
        pullFailure = EngineException.notFound("access denied");
        VolumeOperation.Builder pull = VolumeOperation.newBuilder();
        pull.getPullBuilder().addImagesBuilder().setReference("present");
        assertThat(new Operation(pull).next()).isEqualTo("SUCCEEDED");
        pull.getPullBuilder().addImagesBuilder().setReference("absent");
        assertThat(new Operation(pull).next()).isEqualTo("FAILED failed to pull absent: access denied");
    }

    @Test
    void aStandbyBlamesNobodyForAPortThatItsStartingTaskMayHold() throws Exception {
        try (ServerSocket holder = new ServerSocket(0, 1, InetAddress.getLoopbackAddress())) {
            Task.Builder task = task("starting", "true");
            task.getEndpointBuilder()
                    .addPortsBuilder()
                    .setPublishMode(PortConfig.PublishMode.HOST)
                    .setTargetPort(80)
                    .setPublishedPort(holder.getLocalPort());
            StandbyTask.Builder order = StandbyTask.newBuilder().setTask(task);
            order.getDutyBuilder().setImageId(engine.containers().requireRunnable("bb:1"));
            StandbyProbe probe = new StandbyProbe(worker.executor, order.build(), new Semaphore(1), () -> {});
            String problem = "host port " + holder.getLocalPort() + "/tcp is in use there";
            assertThat(Objects.requireNonNull(probe.check()).getProblem()).isEqualTo(problem);

            var _ = worker.executor.controller(
                    task.setDesiredState(TaskState.RUNNING).build());
            assertThat(probe.check()).isNull();

            var _ = worker.executor.controller(
                    task.setDesiredState(TaskState.SHUTDOWN).build());
            assertThat(Objects.requireNonNull(probe.check()).getProblem()).isEqualTo(problem);
        }
    }

    @Test
    void checkpointHasTheLastWriteAndSurvivesRepeatedOperations() throws Exception {
        ContainerSpec.Builder spec = ContainerSpec.newBuilder();
        spec.addMountsBuilder().setType(Mount.Type.VOLUME).setSource("db").setTarget("/db");
        worker.assign(task("old", spec.clone(), "sleep", "100000"), TaskState.RUNNING);
        until(TaskState.RUNNING);
        Path file = Files.writeString(Path.of(engine.volumes().require("db").getMountpoint(), "file"), "early");
        VolumeOperation.Builder copy = VolumeOperation.newBuilder().setId("update/copy");
        copy.addVolumesBuilder().setName("db").setUid("uid").setGeneration(1);
        copy.getCheckpointBuilder().setId("update");
        VolumeOperation.Builder restore = copy.clone().setId("update/restore");
        restore.getRestoreCheckpointBuilder().setId("update").setKeptSuffix(".failed");

        Operation interrupted = new Operation(copy);
        assertThat(interrupted.next()).isEqualTo("READY");
        interrupted.execution.cancel();
        assertThat(new Operation(restore).next()).startsWith("FAILED the copy of volume db");
        Operation copying = new Operation(copy);
        assertThat(copying.next()).isEqualTo("READY");
        Files.writeString(file, "last");
        worker.assign(task("old", spec.clone(), "sleep", "100000"), TaskState.SHUTDOWN);
        until(TaskState.SHUTDOWN);
        copy.getCheckpointBuilder().setLast(true);
        copying.execution.update(copy.build());
        assertThat(copying.next()).isEqualTo("SUCCEEDED");

        worker.assign(task("new", spec.clone(), "sleep", "100000"), TaskState.RUNNING);
        until(TaskState.RUNNING);
        Files.writeString(file, "migrated");
        assertThat(new Operation(copy).next()).isEqualTo("SUCCEEDED");
        assertThat(new Operation(restore).next()).startsWith("FAILED container web.3.new uses volume db");
        worker.assign(task("new", spec.clone(), "sleep", "100000"), TaskState.SHUTDOWN);
        until(TaskState.SHUTDOWN);
        assertThat(new Operation(restore).next()).isEqualTo("SUCCEEDED");
        assertThat(file).hasContent("last");
        assertThat(Path.of(engine.volumes().require("db.failed").getMountpoint(), "file"))
                .hasContent("migrated");

        assertThat(new Operation(copy.setDiscardCheckpoint("update")).next()).isEqualTo("SUCCEEDED");
        assertThat(file.resolveSibling("../checkpoints")).isEmptyDirectory();
    }

    @Test
    void taskAdvancesThroughStates() throws Exception {
        worker.assign(task("one", "sleep", "100000"), TaskState.RUNNING);
        List<TaskStatus> seen = until(TaskState.RUNNING);
        assertThat(seen)
                .extracting(TaskStatus::getState)
                .containsSubsequence(TaskState.PREPARING, TaskState.STARTING, TaskState.RUNNING);
        TaskStatus running = seen.getLast();
        Container container = engine.containers().require("web.3.one");
        assertThat(running.getContainer().getContainerId()).isEqualTo(container.id());
        assertThat(running.getContainer().getPid())
                .isPositive()
                .isEqualTo(container.record().getState().getPid());

        worker.assign(task("one", "sleep", "100000"), TaskState.SHUTDOWN);
        TaskStatus stopped = until(TaskState.SHUTDOWN).getLast();
        assertThat(stopped.getContainer().getExitCode()).isEqualTo(137);
        assertThat(container.record().getState().getStatus()).isEqualTo(ContainerStatus.EXITED);
    }

    @Test
    void aPauseAndAFrozenCgroupAreBrokenStepsButABackupsPauseIsNot() throws Exception {
        Task task = task("one", "sleep", "100000").build();
        worker.assign(task.toBuilder(), TaskState.RUNNING);
        until(TaskState.RUNNING);
        Container container = engine.containers().require("web.3.one");
        TaskCheck check =
                new TaskCheck(worker.executor.observerContext(), container, Set.of(), new QueueWatch(Set.of()));
        assertThat(brokenSteps(check, task)).isEmpty();

        try (var _ = worker.jobs.pauses().pause(List.of(container))) {
            assertThat(check.run(task, java.time.Duration.ZERO)).isNull();
        }

        container.pause();
        assertThat(brokenSteps(check, task)).containsExactly("is paused");
        container.unpause();

        freeze(container, true);
        try {
            assertThat(brokenSteps(check, task)).containsExactly("has its cgroup frozen by another program");
        } finally {
            freeze(container, false);
        }
    }

    private static List<String> brokenSteps(TaskCheck check, Task task) throws Exception {
        return Objects.requireNonNull(check.run(task, java.time.Duration.ZERO)).broken().stream()
                .map(BrokenStep::getMessage)
                .toList();
    }

    private static void freeze(Container container, boolean frozen) throws Exception {
        boolean unified = Files.exists(Path.of("/sys/fs/cgroup/cgroup.controllers"));
        String cgroup =
                Files.readAllLines(
                                Path.of("/proc/" + container.record().getState().getPid() + "/cgroup"))
                        .stream()
                        .filter(line -> line.contains(unified ? "::" : ":freezer:"))
                        .map(line -> line.substring(line.indexOf('/')))
                        .findFirst()
                        .orElseThrow();
        if (unified) {
            Files.writeString(Path.of("/sys/fs/cgroup", cgroup, "cgroup.freeze"), frozen ? "1" : "0");
        } else {
            Files.writeString(Path.of("/sys/fs/cgroup/freezer", cgroup, "freezer.state"), frozen ? "FROZEN" : "THAWED");
        }
        // With cgroup v2, the write returns before the processes are frozen.
        while (Objects.requireNonNull(container.usage()).isFrozen() != frozen) {
            TimeUnit.MILLISECONDS.sleep(5);
        }
    }

    @Test
    void processExitEndsTask() throws Exception {
        worker.assign(task("good", "true"), TaskState.RUNNING);
        assertThat(until(TaskState.COMPLETE).getLast().getContainer().getExitCode())
                .isZero();
        worker.assign(task("bad", "sh", "-c", "exit 3"), TaskState.RUNNING);
        TaskStatus failed = until(TaskState.FAILED).getLast();
        assertThat(failed.getErr()).isEqualTo("task: non-zero exit (3)");
        assertThat(failed.getContainer().getExitCode()).isEqualTo(3);
    }

    @Test
    void unrunnableTaskIsRejectedOrFails() throws Exception {
        worker.assign(task("nothing", "no-such-program"), TaskState.RUNNING);
        assertThat(until(TaskState.FAILED).getLast().getErr()).contains("no-such-program");
        worker.assign(task("host", ContainerSpec.newBuilder().setHostname("{{.Nothing}}"), "true"), TaskState.RUNNING);
        assertThat(until(TaskState.REJECTED).getLast().getErr()).contains("expanding hostname failed");
    }

    @Test
    void usesLocalImageWhenPullFails() throws Exception {
        pullFailure = new EngineException(EngineException.Kind.INTERNAL, "the registry is on fire");
        worker.assign(task("offline", "true"), TaskState.RUNNING);
        until(TaskState.COMPLETE);
    }

    @Test
    void readyTaskIsPreparedButNotStarted() throws Exception {
        worker.assign(task("held", "sleep", "100000"), TaskState.READY);
        until(TaskState.READY);
        assertThat(engine.containers().require("web.3.held").record().getState().getStatus())
                .isEqualTo(ContainerStatus.CREATED);
        worker.assign(task("held", "sleep", "100000"), TaskState.RUNNING);
        until(TaskState.RUNNING);
    }

    @Test
    void restartedAgentAdoptsRunningTasks() throws Exception {
        worker.assign(task("kept", "sleep", "100000"), TaskState.RUNNING);
        TaskStatus running = until(TaskState.RUNNING).getLast();
        worker.close();
        engine.restart();
        worker = new Worker();
        worker.assign(task("kept", "sleep", "100000"), TaskState.RUNNING);
        TaskStatus again = until(TaskState.RUNNING).getLast();
        assertThat(again.getContainer()).isEqualTo(running.getContainer());
        Container container = engine.containers().require("web.3.kept");
        assertThat(ProcessHandle.of(running.getContainer().getPid())).get().matches(ProcessHandle::isAlive);
        container.kill("KILL");
        assertThat(until(TaskState.FAILED).getLast().getErr()).contains("137");
    }

    @Test
    void hostShutdownNeitherCompletesNorFailsTask() throws Exception {
        String script = "trap 'echo flushed; exit 0' INT; echo up; while true; do sleep 0.05; done";
        Task.Builder job = task("job", ContainerSpec.newBuilder().setStopSignal("SIGINT"), "sh", "-c", script);
        job.getSpecBuilder().getContainerBuilder().getStopGracePeriodBuilder().setSeconds(60);
        worker.assign(job, TaskState.COMPLETE);
        until(TaskState.RUNNING);
        TestEngine.awaitLine(engine.containers().require("web.3.job"), "up");
        worker.assign(task("deaf", "sleep", "100000"), TaskState.RUNNING);
        until(TaskState.RUNNING);

        worker.executor.stopForShutdown();
        assertThat(List.of(
                        until(TaskState.SHUTDOWN).getLast(),
                        until(TaskState.SHUTDOWN).getLast()))
                .allMatch(status -> status.getMessage().equals("stopped because the host shut down"))
                .allMatch(status -> status.getReasonCode().getReason().equals("host_shutdown"))
                .extracting(status -> status.getContainer().getExitCode())
                .containsExactlyInAnyOrder(0, 137);
        assertThat(log("job")).containsExactly("up", "flushed");

        // A replacement that lands on this node waits for the next boot.
        worker.assign(task("late", "true"), TaskState.RUNNING);
        until(TaskState.PREPARING);
        worker.close();
        assertThat(worker.executor.find("late")).isNull();
        engine.restart();
        worker = new Worker();
        worker.assign(task("late", "true"), TaskState.RUNNING);
        until(TaskState.COMPLETE);
    }

    @Test
    void restartedAgentReportsMissedExits() throws Exception {
        worker.assign(task("ended", "sh", "-c", "while [ ! -e /go ]; do sleep 0.05; done; exit 4"), TaskState.RUNNING);
        until(TaskState.RUNNING);
        Container container = engine.containers().require("web.3.ended");
        long pid = container.record().getState().getPid();
        worker.close();
        engine.instance.close();
        Files.createFile(Path.of("/proc/" + pid + "/root/go"));
        ProcessHandle.of(pid).ifPresent(process -> process.onExit().join());
        engine.restart();
        worker = new Worker();
        worker.assign(task("ended", "x"), TaskState.RUNNING);
        assertThat(until(TaskState.FAILED).getLast().getErr()).isEqualTo("task: non-zero exit (4)");
    }

    @Test
    void secretsAndConfigsAreFilesInMemory() throws Exception {
        Secret secret = Secret.newBuilder()
                .setId("s1")
                .setSpec(SecretSpec.newBuilder()
                        .setAnnotations(Annotations.newBuilder().setName("key"))
                        .setData(ByteString.copyFromUtf8("hidden\n")))
                .build();
        io.skep.wire.Config config = io.skep.wire.Config.newBuilder()
                .setId("c1")
                .setSpec(ConfigSpec.newBuilder()
                        .setTemplating(Driver.newBuilder().setName("golang"))
                        .setData(ByteString.copyFromUtf8("{{.Node.Hostname}} {{env \"WHO\"}} {{secret \"key.txt\"}}")))
                .build();
        ContainerSpec.Builder spec = ContainerSpec.newBuilder()
                .addEnv("WHO=task {{.Task.ID}}")
                .addSecrets(SecretReference.newBuilder()
                        .setSecretId("s1")
                        .setSecretName("key")
                        .setFile(FileTarget.newBuilder()
                                .setName("key.txt")
                                .setUid("1234")
                                .setGid("2345")
                                .setMode(0440)))
                .addConfigs(ConfigReference.newBuilder()
                        .setConfigId("c1")
                        .setConfigName("conf")
                        .setFile(FileTarget.newBuilder().setName("/etc/conf").setMode(0444)));
        worker.serially(() -> worker.executor.setDependencies(List.of(secret), List.of(config)));
        worker.serially(() -> worker.manager.setDependencies(List.of(secret), List.of(config)));
        worker.assign(
                task(
                        "files",
                        spec,
                        "sh",
                        "-c",
                        "cat /run/secrets/key.txt /etc/conf; stat -c '%u %g %a' /run/secrets/key.txt;"
                                + " echo no 2>/dev/null >/etc/conf || echo closed"),
                TaskState.RUNNING);
        until(TaskState.COMPLETE);
        assertThat(log("files")).containsExactly("hidden", "bee task files hidden", "1234 2345 440", "closed");
        assertThat(Files.getFileStore(files()).type()).isEqualTo("tmpfs");
    }

    @Test
    void taskRunsWhenHealthyAndFailsWhenUnhealthy() throws Exception {
        ContainerSpec.Builder spec = ContainerSpec.newBuilder()
                .setHealthcheck(HealthConfig.newBuilder()
                        .addTest("CMD-SHELL")
                        .addTest("echo no; echo database; [ ! -e /tmp/ill ] && [ -e /tmp/well ]")
                        .setInterval(Duration.newBuilder().setNanos(100_000_000))
                        .setStartPeriod(Duration.newBuilder().setSeconds(60))
                        .setRetries(1));
        worker.assign(task("health", spec, "sleep", "100000"), TaskState.RUNNING);
        until(TaskState.STARTING);
        Container container = engine.containers().require("web.3.health");
        engine.awaitEvent(
                event -> event.action().startsWith("exec_die") || event.action().startsWith("health"));
        assertThat(statuses).as("statuses of a task that is not healthy yet").isEmpty();
        Path root = Path.of("/proc/" + container.record().getState().getPid() + "/root/tmp");
        Files.createFile(root.resolve("well"));
        until(TaskState.RUNNING);
        Files.createFile(root.resolve("ill"));
        TaskStatus failed = until(TaskState.FAILED).getLast();
        assertThat(failed.getReasonCode().getReason()).isEqualTo("unhealthy");
        assertThat(failed.getErr())
                .isEqualTo("task: non-zero exit (137): dockerexec: unhealthy container: health check exited with 1:"
                        + " no database");
    }

    @Test
    void reportsAMissingBindSource() throws Exception {
        ContainerSpec.Builder spec = ContainerSpec.newBuilder();
        spec.addMountsBuilder().setSource("/no/such").setTarget("/data");
        worker.assign(task("unbound", spec, "true"), TaskState.RUNNING);

        TaskStatus rejected = until(TaskState.REJECTED).getLast();
        assertThat(rejected.getErr())
                .isEqualTo("invalid mount config for type \"bind\": bind source path does not exist: /no/such");
        assertThat(rejected.getReasonCode().getReason()).isEqualTo("bind_source_missing");
        assertThat(rejected.getReasonCode().getSubject()).isEqualTo("/no/such");
        assertThat(rejected.getReasonCode().getErrHash())
                .isEqualTo(rejected.getErr().hashCode());
    }

    @Test
    void reportsAnOomKill() throws Exception {
        Task.Builder hungry = task("hungry", ContainerSpec.newBuilder(), "sh", "-c", "a=x; while :; do a=$a$a; done");
        hungry.getSpecBuilder().getResourcesBuilder().getLimitsBuilder().setMemoryBytes(16 << 20);
        worker.assign(hungry, TaskState.RUNNING);

        TaskStatus failed = until(TaskState.FAILED).getLast();
        assertThat(failed.getReasonCode().getReason()).isEqualTo("out_of_memory");
        assertThat(failed.getErr())
                .isEqualTo("task: non-zero exit (137): out of memory: the kernel killed a process of the container");
    }

    @Test
    void taskFailingBeforeHealthyIsNeverRunning() throws Exception {
        ContainerSpec.Builder spec = ContainerSpec.newBuilder()
                .setHealthcheck(HealthConfig.newBuilder().addTest("CMD").addTest("false"));
        worker.assign(task("early", spec, "sh", "-c", "exit 3"), TaskState.RUNNING);

        List<TaskStatus> told = until(TaskState.FAILED);

        assertThat(told).extracting(TaskStatus::getState).doesNotContain(TaskState.RUNNING);
        assertThat(told.getLast().getErr()).contains("task: non-zero exit (3)");
    }

    @Test
    void taskCompletingBeforeHealthyIsNeverRunning() throws Exception {
        ContainerSpec.Builder spec = ContainerSpec.newBuilder()
                .setHealthcheck(HealthConfig.newBuilder().addTest("CMD").addTest("false"));
        worker.assign(task("early", spec, "true"), TaskState.RUNNING);

        assertThat(until(TaskState.COMPLETE)).extracting(TaskStatus::getState).doesNotContain(TaskState.RUNNING);
    }

    /** Collects log lines. */
    private static final class Lines implements TaskLogSink {
        final BlockingQueue<LogMessage> lines = new LinkedBlockingQueue<>();
        final CompletableFuture<Void> end = new CompletableFuture<>();

        @Override
        public CompletableFuture<Boolean> write(LogMessage message) {
            lines.add(message);
            return CompletableFuture.completedFuture(true);
        }

        @Override
        public void onEnd() {
            assertThat(end.complete(null)).as("the end is told once").isTrue();
        }

        List<String> texts() {
            return lines.stream()
                    .map(each -> each.getData().toStringUtf8().strip())
                    .toList();
        }
    }

    @Test
    void readsAndFollowsTaskLogs() throws Exception {
        LogSelector service = LogSelector.newBuilder().addServiceIds("service1").build();
        Lines followed = new Lines();
        List<Runnable> ends = new ArrayList<>();
        worker.serially(() -> ends.add(worker.manager.logs(
                service, LogSubscriptionOptions.newBuilder().setFollow(true).build(), followed)));
        worker.assign(
                task("log", "sh", "-c", "echo one; echo two >&2; echo three; exec sleep 100000"), TaskState.RUNNING);
        until(TaskState.RUNNING);
        List<LogMessage> messages = new ArrayList<>();
        while (messages.size() < 3) {
            messages.add(followed.lines.poll(60, TimeUnit.SECONDS));
        }
        assertThat(messages)
                .extracting(each -> each.getData().toStringUtf8())
                .containsExactlyInAnyOrder("one\n", "two\n", "three\n");
        assertThat(messages)
                .allSatisfy(each -> assertThat(each.getContext().getTaskId()).isEqualTo("log"));
        assertThat(messages)
                .filteredOn(each -> each.getStream() == LogStream.LOG_STREAM_STDERR)
                .hasSize(1);

        Lines last = new Lines();
        worker.serially(() -> worker.manager.logs(
                service, LogSubscriptionOptions.newBuilder().setTail(-3).build(), last));
        last.end.get(60, TimeUnit.SECONDS);
        assertThat(last.texts())
                .containsExactlyElementsOf(messages.subList(1, 3).stream()
                        .map(each -> each.getData().toStringUtf8().strip())
                        .toList());

        assertThat(followed.end).isNotDone();
        worker.serially(() -> ends.forEach(Runnable::run));
        followed.end.get(60, TimeUnit.SECONDS);

        Lines none = new Lines();
        worker.serially(() -> worker.manager.logs(
                LogSelector.newBuilder().addTaskIds("other").build(),
                LogSubscriptionOptions.getDefaultInstance(),
                none));
        none.end.get(60, TimeUnit.SECONDS);
        assertThat(none.lines).isEmpty();
    }

    @Test
    void followsAllLinesOfLaterTask() throws Exception {
        Lines followed = new Lines();
        List<Runnable> ends = new ArrayList<>();
        worker.serially(() -> ends.add(worker.manager.logs(
                LogSelector.newBuilder().addServiceIds("service1").build(),
                LogSubscriptionOptions.newBuilder().setFollow(true).setTail(-1).build(),
                followed)));
        ContainerSpec.Builder unhealthy = ContainerSpec.newBuilder()
                .setHealthcheck(HealthConfig.newBuilder()
                        .addTest("CMD")
                        .addTest("false")
                        .setInterval(Duration.newBuilder().setSeconds(3600)));
        worker.assign(
                task("waits", unhealthy, "sh", "-c", "echo not healthy yet; exec sleep 100000"), TaskState.RUNNING);
        assertThat(followed.lines.poll(60, TimeUnit.SECONDS))
                .isNotNull()
                .returns("not healthy yet\n", line -> line.getData().toStringUtf8());

        worker.assign(task("short", "echo", "over"), TaskState.RUNNING);
        assertThat(followed.lines.poll(60, TimeUnit.SECONDS))
                .isNotNull()
                .returns("over\n", line -> line.getData().toStringUtf8());
        worker.serially(() -> ends.forEach(Runnable::run));
        followed.end.get(60, TimeUnit.SECONDS);
    }

    @Test
    void rejectsUnsupportedMountType() throws Exception {
        worker.assign(
                task(
                        "mount",
                        ContainerSpec.newBuilder()
                                .addMounts(Mount.newBuilder()
                                        .setType(Mount.Type.NPIPE)
                                        .setTarget("/x")),
                        "true"),
                TaskState.RUNNING);
        assertThat(until(TaskState.REJECTED).getLast().getErr()).contains("do not support mount type \"npipe\"");
    }

    @Test
    void leavingSwarmRemovesTasks() throws Exception {
        worker.assign(task("gone", "sleep", "100000"), TaskState.RUNNING);
        until(TaskState.RUNNING);
        Container other = engine.containers().create("other", TestEngine.createRequest("true"), "");
        worker.executor.removeAll();
        assertThat(engine.containers().all()).containsExactly(other);
        engine.containers().remove(other, true, true);
    }

    @Test
    void removingContainerEndsTask() throws Exception {
        worker.assign(task("taken", "sleep", "100000"), TaskState.RUNNING);
        until(TaskState.RUNNING);
        engine.containers().remove(engine.containers().require("web.3.taken"), true, true);
        assertThat(until(TaskState.FAILED).getLast().getContainer().getExitCode())
                .isEqualTo(137);
    }
}
