package io.skep.containerd;

import com.google.protobuf.Any;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.skep.common.EngineException;
import io.skep.common.Times;
import io.skep.containerd.tasks.CloseIORequest;
import io.skep.containerd.tasks.CreateTaskRequest;
import io.skep.containerd.tasks.DeleteProcessRequest;
import io.skep.containerd.tasks.DeleteTaskRequest;
import io.skep.containerd.tasks.ExecProcessRequest;
import io.skep.containerd.tasks.GetRequest;
import io.skep.containerd.tasks.KillRequest;
import io.skep.containerd.tasks.ListPidsRequest;
import io.skep.containerd.tasks.PauseTaskRequest;
import io.skep.containerd.tasks.ResizePtyRequest;
import io.skep.containerd.tasks.ResumeTaskRequest;
import io.skep.containerd.tasks.StartRequest;
import io.skep.containerd.tasks.TasksGrpc;
import io.skep.containerd.tasks.UpdateTaskRequest;
import io.skep.containerd.tasks.WaitRequest;
import io.skep.containerd.tasks.WaitResponse;
import io.skep.containerd.tasktypes.Process;
import io.skep.containerd.tasktypes.ProcessInfo;
import io.skep.containerd.types.Mount;
import java.nio.file.Path;
import java.time.Duration;
import java.time.Instant;
import java.util.List;
import java.util.Optional;
import java.util.function.Supplier;
import org.jspecify.annotations.Nullable;

/**
 * A client for containerd's task service, which runs container processes through shims.
 *
 * <p>An empty exec id means the init process. Methods block. Failures are {@link EngineException}s with containerd's
 * message.
 */
public final class ContainerdTasks {
    /** Reported for a process whose exit was not observed; the same as for SIGKILL. */
    private static final int LOST_EXIT_CODE = 137;

    /** containerd's error when a shim exits during a call. */
    private static final String SHIM_CLOSED = "ttrpc: closed";

    private static final Duration RETRY = Duration.ofMillis(200);

    private final Containerd containerd;
    private final Duration timeout;

    /** @param patience timeout for each call to the OCI runtime */
    public ContainerdTasks(Containerd containerd, Duration patience) {
        this.containerd = containerd;
        this.timeout = patience;
    }

    /** containerd propagates the deadline, so the shim kills a runtime that hangs, for example in a hook. */
    private TasksGrpc.TasksBlockingStub tasks() {
        return containerd.tasks().withDeadlineAfter(timeout);
    }

    /**
     * The exit status of a process.
     *
     * @param code as a shell reports it: 128 plus the signal number if a signal killed the process
     */
    public record Exit(int code, Instant at) {}

    /** The FIFOs of a process. The path of an absent stream is empty. */
    public record Streams(String stdin, String stdout, String stderr, boolean terminal) {
        public static Streams of(Path directory, boolean stdin, boolean terminal) {
            return new Streams(
                    stdin ? directory.resolve("stdin").toString() : "",
                    directory.resolve("stdout").toString(),
                    terminal ? "" : directory.resolve("stderr").toString(),
                    terminal);
        }
    }

    /**
     * Creates the init process without starting it, and returns its pid.
     *
     * @param options shim options that override the container's, or null
     */
    public int create(String id, List<Mount> rootfs, Streams streams, @Nullable Any options) {
        CreateTaskRequest.Builder request = CreateTaskRequest.newBuilder()
                .setContainerId(id)
                .addAllRootfs(rootfs)
                .setStdin(streams.stdin())
                .setStdout(streams.stdout())
                .setStderr(streams.stderr())
                .setTerminal(streams.terminal());
        if (options != null) {
            request.setOptions(options);
        }
        return call(() -> tasks().create(request.build()).getPid());
    }

    /** Creates an exec process without starting it. */
    public void exec(String id, String execId, Any process, Streams streams) {
        call(() -> tasks().exec(ExecProcessRequest.newBuilder()
                .setContainerId(id)
                .setExecId(execId)
                .setSpec(process)
                .setStdin(streams.stdin())
                .setStdout(streams.stdout())
                .setStderr(streams.stderr())
                .setTerminal(streams.terminal())
                .build()));
    }

    /** Starts a process; returns its pid. */
    public int start(String id, String execId) {
        return call(() -> tasks().start(StartRequest.newBuilder()
                        .setContainerId(id)
                        .setExecId(execId)
                        .build())
                .getPid());
    }

    /** Waits for a process to exit, even across containerd restarts. */
    public Exit await(String id, String execId) throws InterruptedException {
        // Most exec processes are short, and cheaper to await on a connection of their own; see UnaryChannel.
        for (boolean direct = !execId.isEmpty(); ; direct = false) {
            try {
                WaitResponse response = (direct
                                ? containerd.tasks()
                                : containerd.tasks().withWaitForReady())
                        .wait(WaitRequest.newBuilder()
                                .setContainerId(id)
                                .setExecId(execId)
                                .build());
                return new Exit(response.getExitStatus(), Times.of(response.getExitedAt()));
            } catch (StatusRuntimeException e) {
                switch (e.getStatus().getCode()) {
                    case NOT_FOUND -> {
                        return new Exit(LOST_EXIT_CODE, Instant.EPOCH);
                    }
                    case CANCELLED -> throw new InterruptedException();
                    default -> Thread.sleep(RETRY);
                }
            }
        }
    }

    public Optional<Process> get(String id, String execId) {
        GetRequest request =
                GetRequest.newBuilder().setContainerId(id).setExecId(execId).build();
        return call(() -> Containerd.ignoreNotFound(
                () -> containerd.tasks().withWaitForReady().get(request).getProcess()));
    }

    /**
     * Sends a signal.
     *
     * @return false if the process has exited
     */
    public boolean kill(String id, String execId, int signal, boolean all) {
        return unlessGone(() -> tasks().kill(KillRequest.newBuilder()
                .setContainerId(id)
                .setExecId(execId)
                .setSignal(signal)
                .setAll(all)
                .build()));
    }

    /** Deletes the exited init process and releases its shim. A missing task is ignored. */
    public void delete(String id) {
        unlessGone(() ->
                tasks().delete(DeleteTaskRequest.newBuilder().setContainerId(id).build()));
    }

    public void deleteExec(String id, String execId) {
        unlessGone(() -> tasks().deleteProcess(DeleteProcessRequest.newBuilder()
                .setContainerId(id)
                .setExecId(execId)
                .build()));
    }

    /** Permanently closes the stdin of a process. */
    public void closeInput(String id, String execId) {
        unlessGone(() -> tasks().closeIO(CloseIORequest.newBuilder()
                .setContainerId(id)
                .setExecId(execId)
                .setStdin(true)
                .build()));
    }

    public void resize(String id, String execId, int width, int height) {
        call(() -> tasks().resizePty(ResizePtyRequest.newBuilder()
                .setContainerId(id)
                .setExecId(execId)
                .setWidth(width)
                .setHeight(height)
                .build()));
    }

    public void pause(String id) {
        call(() ->
                tasks().pause(PauseTaskRequest.newBuilder().setContainerId(id).build()));
    }

    public void resume(String id) {
        call(() ->
                tasks().resume(ResumeTaskRequest.newBuilder().setContainerId(id).build()));
    }

    public void update(String id, Any resources) {
        call(() -> tasks().update(UpdateTaskRequest.newBuilder()
                .setContainerId(id)
                .setResources(resources)
                .build()));
    }

    public List<Integer> pids(String id) {
        return call(() ->
                tasks().listPids(ListPidsRequest.newBuilder().setContainerId(id).build()).getProcessesList().stream()
                        .map(ProcessInfo::getPid)
                        .toList());
    }

    private <T> T call(Supplier<T> call) {
        try {
            return call.get();
        } catch (StatusRuntimeException e) {
            throw translate(e);
        }
    }

    /** A shim exits with its last process, so a closed shim connection is treated like NOT_FOUND. */
    private <T> boolean unlessGone(Supplier<T> call) {
        try {
            return Containerd.ignoreNotFound(call).isPresent();
        } catch (StatusRuntimeException e) {
            if (String.valueOf(e.getStatus().getDescription()).contains(SHIM_CLOSED)) {
                return false;
            }
            throw translate(e);
        }
    }

    private EngineException translate(StatusRuntimeException e) {
        if (e.getStatus().getCode() == Status.Code.DEADLINE_EXCEEDED) {
            return EngineException.internal(
                    "container runtime did not respond within " + timeout.toSeconds()
                            + " s; check whether the runtime or one of its hooks is blocked",
                    e);
        }
        String description = e.getStatus().getDescription();
        return new EngineException(
                switch (e.getStatus().getCode()) {
                    case NOT_FOUND -> EngineException.Kind.NOT_FOUND;
                    case INVALID_ARGUMENT -> EngineException.Kind.INVALID;
                    case ALREADY_EXISTS, FAILED_PRECONDITION -> EngineException.Kind.CONFLICT;
                    case UNAVAILABLE -> EngineException.Kind.UNAVAILABLE;
                    default -> EngineException.Kind.INTERNAL;
                },
                description == null ? "containerd: " + e.getStatus().getCode() : description,
                e);
    }

    /** Returns whether a container's init process has exited, which its record may not show yet. */
    public boolean hasExited(String containerId) {
        return get(containerId, "")
                .filter(process -> process.getStatus() != io.skep.containerd.tasktypes.Status.STOPPED)
                .isEmpty();
    }
}
