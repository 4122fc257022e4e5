package io.skep.api.swarm;

import com.google.protobuf.ByteString;
import io.skep.api.http.JsonIn;
import io.skep.api.http.Router;
import io.skep.api.json.SecretJson;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.rotation.RotateRequest;
import io.skep.apitypes.rotation.RotateResponse;
import io.skep.apitypes.rotation.RotationRoutes;
import io.skep.apitypes.rotation.RotationStatus;
import io.skep.apitypes.rotation.VersionList;
import io.skep.apitypes.rotation.VersionUser;
import io.skep.common.Times;
import io.skep.control.service.rotation.DataKind;
import io.skep.control.service.rotation.DataVersion;
import io.skep.control.service.rotation.RotationProgress;
import io.skep.operations.ClusterProvider;
import io.skep.operations.ObjectLookup;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.RotateData;
import io.skep.wire.Rotation;
import io.skep.wire.Service;
import java.util.List;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** {@code /skep/secrets} and {@code /skep/configs}: rotation and versions. A Skep extension. */
public final class RotationEndpoints {
    private final ClusterProvider clusterProvider;

    public RotationEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    public void addTo(Router router) {
        for (DataKind kind : DataKind.values()) {
            router.add(RotationRoutes.rotate(kind.toString()), call -> rotate(kind, call.path("name"), call.body()));
            router.add(RotationRoutes.versions(kind.toString()), call -> versions(kind, call.path("name")));
        }
    }

    /** Returns a request for new content of a secret or config. */
    static RotateData.Builder request(DataVersion version, ByteString data) {
        RotateData.Builder request = RotateData.newBuilder().setData(data);
        return version.kind() == DataKind.SECRET
                ? request.setSecretId(version.id())
                : request.setConfigId(version.id());
    }

    /** Does not accept ID prefixes, because a mistyped name could match one. */
    private static DataVersion current(ClusterState state, DataKind kind, String name) {
        DataVersion named = ObjectLookup.isExact(state, kind.table(), name)
                ? DataVersion.ofObject(ObjectLookup.find(state, kind.table(), name))
                : null;
        if (named == null) {
            throw new ApiException(404, kind + " " + name + " not found; create it with \"skep " + kind + " create\"");
        }
        return named.current(state);
    }

    private RotateResponse rotate(DataKind kind, String name, RotateRequest body) {
        ClusterState before = clusterProvider.cluster().read();
        DataVersion current = current(before, kind, name);

        String restored = body.restoreId();
        RotateData.Builder request = request(
                        restored.isEmpty() ? current : version(before, current, restored), body.data())
                .setRestore(!restored.isEmpty())
                .setFromStack(body.fromStack())
                .setUpdateServices(!Boolean.FALSE.equals(body.updateServices()))
                .setDryRun(body.dryRun());
        if (body.templating() != null) {
            request.setTemplating(SecretJson.readTemplating(body.templating()));
        }
        if (body.timeout() != null) {
            request.setTimeout(JsonIn.durationOfNanos(body.timeout()));
        }
        // Distinguishes a stack's unchanged file from one that now has the rotated content.
        boolean kept = request.getFromStack()
                && request.getDryRun()
                && current.isRotated()
                && !execute(request.clone().setFromStack(false)).equals(current.id());
        String id = execute(request);
        ClusterState after = clusterProvider.cluster().localState();
        DataVersion result = kind.get(after, id);
        List<Service> outdated = current.services(before).stream()
                .filter(service ->
                        result == null || !result.isUsedBy(service.getSpec().getTask()))
                .toList();
        return new RotateResponse(
                id,
                current.name(),
                result == null ? current.lastNumber() + 1 : result.number(),
                !id.equals(current.id()),
                result != null && result.isRotated(),
                kept && id.equals(current.id()),
                outdated.stream().map(service -> user(service, null)).toList(),
                request.getDryRun() ? null : rotation(after, current.current(after)));
    }

    private String execute(RotateData.Builder request) {
        return clusterProvider
                .execute(command -> command.setRotateData(request))
                .getId();
    }

    private static DataVersion version(ClusterState state, DataVersion current, String id) {
        return current.versions(state).stream()
                .filter(version -> version.id().equals(id))
                .findFirst()
                .orElseThrow(() -> new ApiException(404, current + " has no version with the ID " + id));
    }

    private VersionList versions(DataKind kind, String name) {
        ClusterState state = clusterProvider.cluster().read();
        DataVersion current = current(state, kind, name);
        List<Service> services = current.services(state);
        return new VersionList(
                current.name(),
                current.versions(state).stream()
                        .map(version -> describe(version, services))
                        .toList(),
                rotation(state, current));
    }

    private static VersionList.Version describe(DataVersion version, List<Service> services) {
        return new VersionList.Version(
                version.id(),
                version.number(),
                version.isCurrent(),
                version.isRotated(),
                Times.of(version.meta().getCreatedAt()),
                services.stream()
                        .filter(service -> version.isUsedBy(service.getSpec().getTask()))
                        .map(service -> user(service, null))
                        .toList());
    }

    private static VersionUser user(Service service, @Nullable RotationProgress progress) {
        VersionUser.State state = switch (progress) {
            case null -> null;
            case UPDATING -> VersionUser.State.UPDATING;
            case UPDATED -> VersionUser.State.UPDATED;
            case FAILED -> VersionUser.State.FAILED;
        };
        return new VersionUser(service.getId(), DisplayFormat.serviceName(service), state);
    }

    /** Leaves out the services that the caller cannot see, and their errors. */
    private static @Nullable RotationStatus rotation(ClusterState state, DataVersion current) {
        Rotation rotation = current.info().getRotation();
        if (rotation.getState() == Rotation.State.NONE) {
            return null;
        }
        List<Service> services = rotation.getServicesList().stream()
                .flatMap(each -> Stream.ofNullable(state.services().get(each.getServiceId())))
                .toList();
        RotationStatus.State phase = switch (rotation.getState()) {
            case ROLLING -> RotationStatus.State.ROLLING;
            case COMPLETED -> RotationStatus.State.COMPLETED;
            case ROLLED_BACK -> RotationStatus.State.ROLLED_BACK;
            case NONE, UNRECOGNIZED -> RotationStatus.State.UNKNOWN;
        };
        Service failed = state.services().get(rotation.getFailedServiceId());
        String error = failed == null
                ? "a service failed to update"
                : "service " + DisplayFormat.serviceName(failed) + " " + rotation.getError();
        return new RotationStatus(
                rotation.getNumber(),
                phase,
                Times.of(rotation.getStartedAt()),
                phase == RotationStatus.State.ROLLED_BACK ? error : "",
                services.stream()
                        .map(service -> user(
                                service, current.isRolling() ? RotationProgress.of(state, service, current) : null))
                        .toList());
    }
}
