package io.skep.api.swarm;

import com.google.protobuf.ByteString;
import io.skep.api.backend.ClusterProvider;
import io.skep.api.backend.ObjectLookup;
import io.skep.api.http.ApiException;
import io.skep.api.http.Call;
import io.skep.api.http.JsonIn;
import io.skep.api.http.JsonOut;
import io.skep.api.http.Reply;
import io.skep.api.http.Router;
import io.skep.api.json.SecretJson;
import io.skep.control.rotation.DataKind;
import io.skep.control.rotation.DataVersion;
import io.skep.control.rotation.RotationProgress;
import io.skep.store.ClusterState;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.RotateData;
import io.skep.wire.Rotation;
import io.skep.wire.SecretSpec;
import io.skep.wire.Service;
import java.util.List;
import java.util.Locale;
import java.util.stream.Stream;

/** {@code /skep/secrets} and {@code /skep/configs}: rotation and versions. A Skep extension. */
public final class RotationEndpoints {
    private final ClusterProvider clusterProvider;

    public RotationEndpoints(ClusterProvider clusterProvider) {
        this.clusterProvider = clusterProvider;
    }

    public void addTo(Router router) {
        for (DataKind kind : DataKind.values()) {
            router.add("POST", "/skep/" + kind + "s/{name}/rotate", call -> rotate(kind, call));
            router.add("GET", "/skep/" + kind + "s/{name}/versions", call -> versions(kind, call));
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

    private Reply rotate(DataKind kind, Call call) {
        JsonIn body = call.json();
        ClusterState before = clusterProvider.cluster().read();
        DataVersion current = current(before, kind, call.path("name"));
        SecretSpec content = SecretJson.readSecret(body);
        String restored = body.text("RestoreID");
        RotateData.Builder request = request(
                        restored.isEmpty() ? current : version(before, current, restored), content.getData())
                .setRestore(!restored.isEmpty())
                .setFromStack(body.flag("FromStack"))
                .setUpdateServices(!body.has("UpdateServices") || body.flag("UpdateServices"))
                .setDryRun(body.flag("DryRun"));
        if (content.hasTemplating()) {
            request.setTemplating(content.getTemplating());
        }
        if (body.has("Timeout")) {
            request.setTimeout(body.duration("Timeout"));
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
        return Reply.json(JsonOut.object(out -> {
            out.text("ID", id);
            out.text("Name", current.name());
            out.number("Version", result == null ? current.lastNumber() + 1 : result.number());
            out.flag("Changed", !id.equals(current.id()));
            out.flag("Rotated", result != null && result.isRotated());
            out.flag("Kept", kept && id.equals(current.id()));
            out.array("Services", outdated, RotationEndpoints::write);
            if (!request.getDryRun()) {
                writeRotation(out, after, current.current(after));
            }
        }));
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

    private Reply versions(DataKind kind, Call call) {
        ClusterState state = clusterProvider.cluster().read();
        DataVersion current = current(state, kind, call.path("name"));
        List<Service> services = current.services(state);
        return Reply.json(JsonOut.object(out -> {
            out.text("Name", current.name());
            out.array("Versions", current.versions(state), (item, version) -> {
                item.text("ID", version.id());
                item.number("Version", version.number());
                item.flag("Current", version.isCurrent());
                item.flag("Rotated", version.isRotated());
                item.time("CreatedAt", version.meta().getCreatedAt());
                item.array(
                        "Services",
                        services.stream()
                                .filter(service ->
                                        version.isUsedBy(service.getSpec().getTask()))
                                .toList(),
                        RotationEndpoints::write);
            });
            writeRotation(out, state, current);
        }));
    }

    private static void write(JsonOut out, Service service) {
        out.text("ID", service.getId());
        out.text("Name", DisplayFormat.serviceName(service));
    }

    /** Leaves out the services that the caller cannot see, and their errors. */
    private static void writeRotation(JsonOut out, ClusterState state, DataVersion current) {
        Rotation rotation = current.info().getRotation();
        if (rotation.getState() == Rotation.State.NONE) {
            return;
        }
        List<Service> services = rotation.getServicesList().stream()
                .flatMap(each -> Stream.ofNullable(state.services().get(each.getServiceId())))
                .toList();
        out.object("Rotation", fields -> {
            fields.number("Version", rotation.getNumber());
            fields.text("State", word(rotation.getState()));
            fields.time("StartedAt", rotation.getStartedAt());
            if (rotation.getState() == Rotation.State.ROLLED_BACK) {
                Service failed = state.services().get(rotation.getFailedServiceId());
                fields.text(
                        "Error",
                        failed == null
                                ? "a service failed to update"
                                : "service " + DisplayFormat.serviceName(failed) + " " + rotation.getError());
            }
            fields.array("Services", services, (item, service) -> {
                write(item, service);
                if (current.isRolling()) {
                    item.text("State", word(RotationProgress.of(state, service, current)));
                }
            });
        });
    }

    /** Returns the API's spelling of a constant. */
    static String word(Enum<?> constant) {
        return constant.name().toLowerCase(Locale.ROOT).replace('_', '-');
    }
}
