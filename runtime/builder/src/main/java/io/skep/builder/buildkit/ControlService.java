package io.skep.builder.buildkit;

import io.grpc.StatusRuntimeException;
import io.grpc.stub.ServerCallStreamObserver;
import io.grpc.stub.StreamObserver;
import io.skep.builder.BuildCacheFilter;
import io.skep.builder.buildkit.frontend.BuildKitErrors;
import io.skep.builder.buildkit.history.BuildHistory;
import io.skep.builder.buildkit.progress.StatusFeed;
import io.skep.builder.buildkit.remote.BuildNodes;
import io.skep.builder.buildkit.session.SharedSession;
import io.skep.builder.plan.Emulation;
import io.skep.buildkit.control.BuildHistoryEvent;
import io.skep.buildkit.control.BuildHistoryRequest;
import io.skep.buildkit.control.BuildkitVersion;
import io.skep.buildkit.control.ControlGrpc;
import io.skep.buildkit.control.DiskUsageRequest;
import io.skep.buildkit.control.DiskUsageResponse;
import io.skep.buildkit.control.InfoRequest;
import io.skep.buildkit.control.InfoResponse;
import io.skep.buildkit.control.ListWorkersRequest;
import io.skep.buildkit.control.ListWorkersResponse;
import io.skep.buildkit.control.PruneRequest;
import io.skep.buildkit.control.SessionBytes;
import io.skep.buildkit.control.SolveRequest;
import io.skep.buildkit.control.SolveResponse;
import io.skep.buildkit.control.StatusRequest;
import io.skep.buildkit.control.StatusResponse;
import io.skep.buildkit.control.UpdateBuildHistoryRequest;
import io.skep.buildkit.control.UpdateBuildHistoryResponse;
import io.skep.buildkit.control.UsageRecord;
import io.skep.buildkit.control.WorkerRecord;
import io.skep.common.EngineException;
import io.skep.common.Times;
import io.skep.engine.Engine;
import io.skep.engine.workspace.BuildWorkspace;
import java.io.IOException;
import java.time.Instant;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.Consumer;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * Implements BuildKit's Control service: starting builds, progress, history, worker information and cache management.
 */
final class ControlService extends ControlGrpc.ControlImplBase {
    private static final BuildkitVersion VERSION = BuildkitVersion.newBuilder()
            .setPackage("skep")
            .setVersion("v0.25.0")
            .build();

    private final Engine engine;
    private final BuildJobs builds;
    private final @Nullable BuildNodes nodes;

    ControlService(Engine engine, BuildJobs builds, @Nullable BuildNodes nodes) {
        this.nodes = nodes;
        this.engine = engine;
        this.builds = builds;
    }

    private static <T> void respond(StreamObserver<T> client, T answer) {
        client.onNext(answer);
        client.onCompleted();
    }

    private static <T> void respondAll(StreamObserver<T> client, Callable<List<T>> answers) {
        try {
            answers.call().forEach(client::onNext);
            client.onCompleted();
        } catch (Exception e) {
            client.onError(BuildKitErrors.of(String.valueOf(e.getMessage())));
        }
    }

    /**
     * Returns the address that clients substitute in {@code --add-host NAME:host-gateway}; empty without a default
     * bridge.
     */
    private String hostGateway() {
        return Stream.concat(
                        engine.settings().networks().hostGateways().stream(),
                        engine.networks().all().stream()
                                .filter(each -> each.getName().equals("bridge"))
                                .flatMap(each -> each.getIpam().getConfigList().stream())
                                .map(range -> range.getGateway()))
                .findFirst()
                .orElse("");
    }

    /** Returns the supported target platforms. Clients treat the first as the builder's native platform. */
    private List<io.skep.buildkit.control.Platform> platforms() {
        return Stream.concat(
                        Emulation.platforms().stream(), nodes == null ? Stream.empty() : nodes.platforms().stream())
                .distinct()
                .map(each -> io.skep.buildkit.control.Platform.newBuilder()
                        .setOs(each.os())
                        .setArchitecture(each.architecture())
                        .setVariant(each.variant())
                        .build())
                .toList();
    }

    @Override
    public void listWorkers(ListWorkersRequest request, StreamObserver<ListWorkersResponse> client) {
        respond(
                client,
                ListWorkersResponse.newBuilder()
                        .addRecord(WorkerRecord.newBuilder()
                                .setId("skep")
                                .setBuildkitVersion(VERSION)
                                // Clients infer from this label that the builder can do more than store images locally.
                                .putLabels("org.mobyproject.buildkit.worker.snapshotter", "skep")
                                .putLabels("org.mobyproject.buildkit.worker.moby.host-gateway-ip", hostGateway())
                                .addAllPlatforms(platforms()))
                        .build());
    }

    @Override
    public void info(InfoRequest request, StreamObserver<InfoResponse> client) {
        respond(client, InfoResponse.newBuilder().setBuildkitVersion(VERSION).build());
    }

    private static UsageRecord record(BuildWorkspace.CacheRecord layer) {
        return UsageRecord.newBuilder()
                .setId(layer.id())
                .setSize(layer.sizeBytes())
                .setCreatedAt(Times.of(layer.created()))
                .setRecordType(layer.type())
                .setDescription(layer.description())
                .build();
    }

    @Override
    public void diskUsage(DiskUsageRequest request, StreamObserver<DiskUsageResponse> client) {
        BuildCacheFilter filter = selection(request.getFilterList(), request.getAgeLimit());
        respondAll(
                client,
                () -> List.of(DiskUsageResponse.newBuilder()
                        .addAllRecord(records(filter.select(engine.buildCache())))
                        .build()));
    }

    @Override
    public void prune(PruneRequest request, StreamObserver<UsageRecord> client) {
        BuildCacheFilter filter = selection(request.getFilterList(), request.getKeepDuration());
        BuildCacheFilter.Limits limits = new BuildCacheFilter.Limits(
                request.getReservedSpace(), request.getMaxUsedSpace(), request.getMinFreeSpace());
        respondAll(client, () -> records(filter.prune(engine, limits)));
    }

    private static BuildCacheFilter selection(List<String> filters, long ageNanos) {
        return new BuildCacheFilter(
                filters, ageNanos == 0 ? Instant.MAX : Instant.now().minusNanos(ageNanos));
    }

    private static List<UsageRecord> records(List<BuildWorkspace.CacheRecord> kept) {
        return kept.stream().map(ControlService::record).toList();
    }

    @Override
    public void solve(SolveRequest request, StreamObserver<SolveResponse> client) {
        BuildJob build = builds.start(request, (result, failure) -> {
            try {
                if (failure == null) {
                    respond(
                            client,
                            SolveResponse.newBuilder()
                                    .putAllExporterResponse(result)
                                    .build());
                } else {
                    client.onError(failure);
                }
            } catch (StatusRuntimeException e) {
                // The client has canceled the build.
            }
        });
        ((ServerCallStreamObserver<SolveResponse>) client).setOnCancelHandler(build::cancel);
    }

    @Override
    public void status(StatusRequest request, StreamObserver<StatusResponse> client) {
        try {
            if (builds.history().replay(request.getRef(), client::onNext)) {
                client.onCompleted();
            } else {
                StatusFeed feed = builds.await(request.getRef()).statusFeed();
                ((ServerCallStreamObserver<StatusResponse>) client).setOnCancelHandler(() -> feed.unsubscribe(client));
                feed.subscribe(client);
            }
        } catch (IOException e) {
            client.onError(
                    BuildKitErrors.of("failed to read log of build " + request.getRef() + ": " + e.getMessage()));
        } catch (InterruptedException e) {
            Thread.currentThread().interrupt();
        } catch (StatusRuntimeException e) {
            client.onError(e);
        }
    }

    @Override
    public StreamObserver<SessionBytes> session(StreamObserver<SessionBytes> client) {
        return new SharedSession(client);
    }

    @Override
    public void listenBuildHistory(BuildHistoryRequest request, StreamObserver<BuildHistoryEvent> client) {
        Consumer<BuildHistoryEvent> listener = event -> {
            if (request.getRef().isEmpty()
                    || request.getRef().equals(event.getRecord().getRef())) {
                client.onNext(event);
            }
        };
        ((ServerCallStreamObserver<BuildHistoryEvent>) client)
                .setOnCancelHandler(() -> builds.history().unsubscribe(listener));
        builds.history().subscribe(request, listener);
        if (request.getEarlyExit()) {
            client.onCompleted();
        }
    }

    @Override
    public void updateBuildHistory(
            UpdateBuildHistoryRequest request, StreamObserver<UpdateBuildHistoryResponse> client) {
        respondAll(client, () -> {
            if (request.getPinned()) {
                throw EngineException.invalid("pinning builds is not supported: the history keeps the last "
                        + BuildHistory.RECORDS_MAX + " builds; save the log instead");
            }
            if (request.getDelete()) {
                builds.history().remove(request.getRef());
            }
            return List.of(UpdateBuildHistoryResponse.getDefaultInstance());
        });
    }
}
