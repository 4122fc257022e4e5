package io.skep.api.swarm;

import io.skep.api.http.DuplexStream;
import io.skep.api.http.JsonIn;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.http.TypedCall;
import io.skep.api.json.ServiceJson;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.None;
import io.skep.apitypes.service.OneOffReport;
import io.skep.apitypes.service.OneOffRequest;
import io.skep.apitypes.service.ServiceRoutes;
import io.skep.control.model.CommandException;
import io.skep.control.service.oneoff.OneOffCommands;
import io.skep.operations.ActivityTurns;
import io.skep.operations.ClusterProvider;
import io.skep.operations.ObjectLookup;
import io.skep.operations.volume.VolumeSurveyor;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.wire.ChangeOneOffTask;
import io.skep.wire.Command;
import io.skep.wire.CommandResult;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeSurvey;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.util.Arrays;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Runs a one-off task for as long as the request's connection lasts. A Skep extension.
 *
 * <p>The manager sends each {@link OneOffProgress} as a line. The client sends {@code s} to start the container once it
 * has attached to it, and any other byte to renew the task's lease, which covers the loss of either side.
 */
public final class OneOffEndpoint {
    private static final Logger LOG = LoggerFactory.getLogger(OneOffEndpoint.class);
    private static final long POLL_MILLIS = 50;
    private static final long RENEWAL_NANOS_MIN = TimeUnit.SECONDS.toNanos(5);

    private final ClusterProvider clusterProvider;
    private final VolumeSurveyor surveyor;

    public OneOffEndpoint(ClusterProvider clusterProvider, VolumeSurveyor surveyor) {
        this.surveyor = surveyor;
        this.clusterProvider = clusterProvider;
    }

    public void addTo(Router router) {
        router.add(ServiceRoutes.RUN, Router.InputMode.CONNECTION, this::run);
    }

    private Reply run(TypedCall<None, OneOffRequest, OneOffReport> call) throws InterruptedException {
        ClusterState state = clusterProvider.cluster().read();
        Service service = ObjectLookup.find(state, Kind.SERVICE, call.path("id"));
        String serviceId = service.getId();
        ChangeOneOffTask.Create.Builder create = request(call);
        Command.Builder command = Command.newBuilder();
        if (create.hasVariant()) {
            ServiceSpec.Builder spec = create.getVariantBuilder().getSpecBuilder();
            VolumeSurveyor.Result volumes = surveyor.forService(serviceId, spec.build());
            followCopies(spec, volumes.survey());
            command = volumes.addTo(command);
            service = service.toBuilder().setSpec(spec).build();
        } else if (service.getDown()) {
            // Its volumes may have lost their records.
            command = surveyor.forService(serviceId, service.getSpec()).addTo(command);
        }
        String taskId = ActivityTurns.execute(
                        clusterProvider.cluster(),
                        OneOffCommands.request(state, service),
                        command.setChangeOneOffTask(change(serviceId).setCreate(create)))
                .getId();
        return new Reply.Hijacked(stream -> {
            CountDownLatch gone = new CountDownLatch(1);
            try {
                stream.begin("application/x-ndjson");
                Thread.ofVirtual().name("one-off-input").start(() -> obey(stream, serviceId, taskId, gone));
                report(call, stream, taskId, gone);
            } finally {
                if (!isOnItsOwn(taskId)) {
                    attempt(change(serviceId).setRemove(taskId));
                }
            }
        });
    }

    private static ChangeOneOffTask.Create.Builder request(TypedCall<None, OneOffRequest, OneOffReport> call) {
        JsonIn json = call.raw().json();
        // As for an exec process, one word need not be in an array.
        json.fields().computeIfPresent("Cmd", (_, command) -> command instanceof String ? List.of(command) : command);
        OneOffRequest body = call.read(json);
        if (body.privileged()) {
            throw new ApiException(
                    400, "Privileged is not supported: a one-off task has the privileges of its service");
        }
        List<Integer> size = body.consoleSize().stream()
                .map(each -> Objects.requireNonNullElse(each, 0))
                .toList();
        if (size.stream().anyMatch(each -> each < 0)) {
            throw new ApiException(400, "invalid ConsoleSize " + size + ": expected a height and a width of 0 or more");
        }
        ChangeOneOffTask.Create.Builder create = ChangeOneOffTask.Create.newBuilder()
                .setReplicaId(body.taskId())
                .addAllEntrypoint(body.entrypoint())
                .addAllCommand(body.cmd())
                .addAllEnv(body.env())
                .setUser(body.user())
                .setWorkingDir(body.workingDir())
                .setTty(body.tty())
                .setOpenStdin(body.attachStdin())
                .addAllConsoleSize(size.size() == 2 ? size : List.of());
        OneOffRequest.Variant variant = body.variant();
        if (variant != null) {
            ServiceSpec.Builder spec =
                    ServiceJson.readSpec(
                            JsonIn.of("Variant.Spec", variant.spec()),
                            call.raw().version())
                            .toBuilder();
            if (!variant.registryAuth().isEmpty()) {
                spec.getTaskBuilder()
                        .getContainerBuilder()
                        .getPullOptionsBuilder()
                        .setRegistryAuth(variant.registryAuth());
            }
            create.getVariantBuilder()
                    .setSpec(spec)
                    .setName(variant.name())
                    .setDetached(variant.detach())
                    .setKept(variant.keep())
                    .setUseAliases(variant.useAliases())
                    .addAllLabelKeys(variant.labelKeys());
        }
        return create;
    }

    /** Sends the task to the node with a volume that has no record, as one from {@code docker volume create}. */
    private static void followCopies(ServiceSpec.Builder spec, VolumeSurvey survey) {
        survey.getCopiesList().stream()
                .filter(copy -> !copy.getExempt())
                .collect(Collectors.groupingBy(VolumeSurvey.Copy::getName))
                .values()
                .stream()
                .filter(copies -> copies.size() == 1)
                .forEach(copies -> spec.getTaskBuilder()
                        .getPlacementBuilder()
                        .addConstraints("node.id==" + copies.getFirst().getNodeId()));
    }

    private boolean isOnItsOwn(String taskId) {
        Task task = clusterProvider.cluster().localState().tasks().get(taskId);
        return task != null
                && task.getOneOff().getDetached()
                && task.getStatus().getStateValue() >= TaskState.RUNNING_VALUE;
    }

    private void obey(DuplexStream stream, String serviceId, String taskId, CountDownLatch gone) {
        long renewedNanos = System.nanoTime();
        boolean started = false;
        try {
            for (byte[] input = stream.read(); input != null; input = stream.read()) {
                if (!started && new String(input, StandardCharsets.US_ASCII).contains("s")) {
                    started = true;
                    execute(change(serviceId).setStart(taskId));
                } else if (System.nanoTime() - renewedNanos >= RENEWAL_NANOS_MIN) {
                    renewedNanos = System.nanoTime();
                    attempt(change(serviceId).setRenew(taskId));
                }
            }
        } catch (IOException | InterruptedException | CommandException | ApiException e) {
            LOG.debug("api: session of a one-off task ended: task.id={}: {}", taskId, e.getMessage());
        } finally {
            gone.countDown();
        }
    }

    /** Goes on after the exit, because the container must stay until the client has read its output. */
    private void report(TypedCall<?, ?, OneOffReport> call, DuplexStream stream, String taskId, CountDownLatch gone)
            throws IOException, InterruptedException {
        OneOffProgress progress = new OneOffProgress(taskId);
        byte[] sent = {};
        ClusterState state = clusterProvider.cluster().read();
        while (true) {
            byte[] line = call.line(progress.describe(state, System.nanoTime()));
            if (!Arrays.equals(line, sent)) {
                stream.write(line);
                sent = line;
            }
            if (progress.hasFailed() || gone.await(POLL_MILLIS, TimeUnit.MILLISECONDS)) {
                return;
            }
            state = clusterProvider.cluster().localState();
        }
    }

    private static ChangeOneOffTask.Builder change(String serviceId) {
        return ChangeOneOffTask.newBuilder().setServiceId(serviceId);
    }

    private CommandResult execute(ChangeOneOffTask.Builder change) {
        return clusterProvider.execute(command -> command.setChangeOneOffTask(change));
    }

    /** The next renewal, or the end of the lease, makes up for a failure. */
    private void attempt(ChangeOneOffTask.Builder change) {
        try {
            execute(change);
        } catch (CommandException | ApiException e) {
            LOG.debug("api: failed to change a one-off task: {}", e.getMessage());
        }
    }
}
