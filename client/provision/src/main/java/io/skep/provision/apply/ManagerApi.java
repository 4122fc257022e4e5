package io.skep.provision.apply;

import io.skep.apitypes.ErrorCode;
import io.skep.apitypes.address.AddressRoutes;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.apitypes.json.JsonEnums;
import io.skep.apitypes.proxy.HttpsProxyRoutes;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.network.Subnet;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.ApiStatusException;
import io.skep.provision.plan.ClusterFacts;
import io.skep.provision.plan.ClusterNode;
import java.io.IOException;
import java.time.Duration;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.function.Consumer;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/** The cluster commands that provisioning sends to a manager. */
public record ManagerApi(ApiClient api) {

    private static final Duration RAISED_HEARTBEAT = Duration.ofMinutes(2);
    private static final Duration READ_TIMEOUT = Duration.ofSeconds(15);
    private static final int UPDATE_ATTEMPTS = 10;

    ClusterFacts observe() throws IOException {
        List<ClusterNode> nodes = nodes();
        JsonView swarm = api.get("/swarm");
        Map<Subnet, String> networks = new LinkedHashMap<>();
        for (JsonView network : api.get("/networks").list()) {
            for (JsonView range : network.list("IPAM", "Config")) {
                if (network.text("Driver").equals("overlay")
                        && !range.text("Subnet").isEmpty()) {
                    networks.put(Subnet.parse(range.text("Subnet")), network.text("Name"));
                }
            }
        }
        List<VolumeDetails> volumes = volumes();

        return new ClusterFacts(
                swarm.text("ID"),
                swarm.text("TLSInfo", "TrustRoot"),
                nodes,
                networks,
                api.call(AddressRoutes.STATUS.at()).address(),
                JsonEnums.name(api.call(VolumeRoutes.POLICY.at()).policy()),
                pinned(volumes),
                volumes.stream()
                        .anyMatch(volume -> volume.replication() != null
                                && volume.replication().wanted()),
                api.call(BackupRoutes.STATUS.at()),
                api.call(HttpsProxyRoutes.STATUS.at()),
                api.call(HttpsProxyRoutes.ACME.at()),
                swarm.at("Spec", "Labels", SkepLabel.CLUSTER_HEARTBEAT.key()).value() != null);
    }

    /** Returns the names of the pinned volumes, by the ID of their owner. */
    Map<String, List<String>> pinnedVolumes() throws IOException {
        return pinned(volumes());
    }

    private List<VolumeDetails> volumes() throws IOException {
        return api.call(VolumeRoutes.LIST.at()).volumes();
    }

    private static Map<String, List<String>> pinned(List<VolumeDetails> volumes) {
        return volumes.stream()
                .filter(volume -> volume.kind() == VolumeDetails.Kind.PINNED)
                .collect(Collectors.groupingBy(
                        VolumeDetails::ownerId, Collectors.mapping(VolumeDetails::name, Collectors.toList())));
    }

    public List<ClusterNode> nodes() throws IOException {
        return api.get("/nodes", READ_TIMEOUT).list().stream()
                .map(ClusterNode::of)
                .toList();
    }

    public ClusterNode node(String id) throws IOException {
        return ClusterNode.of(api.get(nodePath(id), READ_TIMEOUT));
    }

    void updateNode(String id, Consumer<Map<String, @Nullable Object>> change) throws IOException {
        update(nodePath(id), change);
    }

    void removeNode(String id) throws IOException {
        api.delete(nodePath(id) + "?force=true");
    }

    /** Gives nodes more time before they are marked down, so that a restart of a daemon moves no tasks. */
    public void raiseHeartbeat() throws IOException {
        update("/swarm", spec -> {
            JsonView view = new JsonView(spec);
            Map<String, String> labels = view.texts("Labels");
            long period = view.number("Dispatcher", "HeartbeatPeriod");
            labels.putIfAbsent(SkepLabel.CLUSTER_HEARTBEAT.key(), Long.toString(period));
            spec.put("Labels", labels);
            spec.put("Dispatcher", Map.of("HeartbeatPeriod", Math.max(period, RAISED_HEARTBEAT.toNanos())));
        });
    }

    /** Undoes {@link #raiseHeartbeat}. */
    public void restoreHeartbeat() throws IOException {
        update("/swarm", spec -> {
            Map<String, String> labels = new JsonView(spec).texts("Labels");
            String period = labels.remove(SkepLabel.CLUSTER_HEARTBEAT.key());
            spec.put("Labels", labels);
            if (period != null && period.matches("\\d{1,18}")) {
                spec.put("Dispatcher", Map.of("HeartbeatPeriod", Long.parseLong(period)));
            }
        });
    }

    /** Changes an object's spec, and starts over if the object has changed in between. */
    public void update(String path, Consumer<Map<String, @Nullable Object>> change) throws IOException {
        for (int attempt = 1; ; attempt++) {
            JsonView object = api.get(path);
            Map<String, @Nullable Object> spec = object.fields("Spec");
            change.accept(spec);
            try {
                api.post(path + "/update?version=" + object.number("Version", "Index"), spec);
                return;
            } catch (ApiStatusException e) {
                if (attempt == UPDATE_ATTEMPTS || e.code() != ErrorCode.VERSION_CONFLICT) {
                    throw e;
                }
            }
        }
    }

    private static String nodePath(String id) {
        return "/nodes/" + ApiRequest.encode(id);
    }
}
