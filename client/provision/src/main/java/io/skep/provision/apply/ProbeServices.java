package io.skep.provision.apply;

import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.stream.Stream;

/**
 * Creates and removes the objects of one cluster test. They all have a label, by which a later run finds what a killed
 * one has left. The network is created first and removed last.
 */
final class ProbeServices {
    static final Map<String, String> LABELS = Map.of(SkepLabel.CLUSTER_PROBE.key(), "");
    private static final String FILTER = ApiRequest.filters(Map.of("label", List.of(SkepLabel.CLUSTER_PROBE.key())));
    private static final String MTU_OPTION = "com.docker.network.driver.mtu";

    private final ClusterHosts hosts;
    private final ProofWaiter waiter;
    private final String run = "skep-probe-" + UUID.randomUUID().toString().substring(0, 8);
    private String networkId = "";

    ProbeServices(ClusterHosts hosts, ProofWaiter waiter) {
        this.hosts = hosts;
        this.waiter = waiter;
    }

    private ApiClient manager() throws IOException {
        return hosts.manager().api();
    }

    /** Creates the network with the MTU of the ingress network, which the owner may have lowered for Docker Engines. */
    void createNetwork() throws IOException {
        Map<String, String> options = manager().find("/networks/ingress").texts("Options");
        options.keySet().retainAll(Set.of(MTU_OPTION));
        networkId = manager()
                .post(
                        "/networks/create",
                        Map.of("Name", run, "Driver", "overlay", "Labels", LABELS, "Options", options))
                .text("Id");
    }

    ProbeSpec spec(int index, String image, ProbeHost host) throws IOException {
        return new ProbeSpec(run, index, image, host);
    }

    void create(ProbeSpec spec, List<String> constraints) throws IOException {
        waiter.checkCanceled();
        manager().post("/services/create", spec.json(constraints));
    }

    /** Returns a service's running task, or throws why there is none. */
    JsonView runningTask(String service) throws IOException {
        String reason = "the test task is not running";
        for (JsonView task : manager().list("/tasks" + ApiRequest.filters(Map.of("service", List.of(service))))) {
            if (task.text("Status", "State").equals("running")) {
                return task;
            }
            if (!task.text("Status", "Err").isEmpty()) {
                reason = "the test task is not running: " + task.text("Status", "Err");
            }
        }
        throw new IOException(reason);
    }

    /** Waits for a task on one of the nodes, and leads requests to it through {@code gateway} if that node cannot. */
    ProbeTask awaitTask(int index, List<ProbeHost> nodes, ProbeHost gateway) throws IOException {
        String service = run + "-" + index;
        JsonView task = waiter.retry(() -> runningTask(service));
        ProbeHost node = nodes.stream()
                .filter(each -> each.facts().nodeId().equals(task.text("NodeID")))
                .findFirst()
                .orElseThrow(() -> new IOException("the test task runs on a node that has just joined; try again"));
        JsonView endpoint = manager().get("/services/" + service).at("Endpoint");
        return new ProbeTask(
                run,
                index,
                node,
                node.hasLocalMesh() ? node : gateway,
                (int) endpoint.list("Ports").stream()
                        .mapToLong(port -> port.number("PublishedPort"))
                        .findFirst()
                        .orElse(0),
                firstAddress(task.list("NetworksAttachments").stream()
                        .filter(each -> each.text("Network", "ID").equals(networkId))
                        .flatMap(each -> each.strings("Addresses").stream())),
                firstAddress(endpoint.list("VirtualIPs").stream()
                        .filter(each -> each.text("NetworkID").equals(networkId))
                        .map(each -> each.text("Addr"))));
    }

    private static String firstAddress(Stream<String> withPrefixLengths) {
        return withPrefixLengths.findFirst().orElse("").replaceFirst("/.*", "");
    }

    boolean hasLeftovers() throws IOException {
        return !manager().list("/networks" + FILTER).isEmpty();
    }

    /**
     * Removes the services and networks of all runs, and their volumes on these hosts.
     *
     * @return why some hosts still have a volume
     */
    Map<ProbeHost, String> removeAll(List<ProbeHost> withVolumes) throws IOException {
        remove("/services", "ID");
        Map<ProbeHost, String> failures = HostTasks.parallel(withVolumes, this::removeVolumes);
        if (!withVolumes.isEmpty()) {
            removeVolumeRecords();
        }
        remove("/networks", "Id");
        return failures;
    }

    private void remove(String collection, String idField) throws IOException {
        HostTasks.await(waiter.timeout(), () -> {
            for (JsonView object : manager().list(collection + FILTER)) {
                manager().delete(collection + "/" + ApiRequest.encode(object.text(idField)));
            }
            return "";
        });
    }

    /** Removes the replicated volumes, which belong to the managers. */
    private void removeVolumeRecords() throws IOException {
        HostTasks.await(waiter.timeout(), () -> {
            for (VolumeDetails volume : manager().call(VolumeRoutes.LIST.at()).volumes()) {
                Map<String, String> labels = volume.labels();
                if (labels != null && labels.containsKey(SkepLabel.CLUSTER_PROBE.key()) && isReplicated(labels)) {
                    manager()
                            .deleteIfExists(
                                    VolumeRoutes.REMOVE.at(volume.name()).uri());
                }
            }
            return "";
        });
    }

    private void removeVolumes(ProbeHost host) throws IOException {
        ApiClient api = host.driver().api();
        HostTasks.await(waiter.timeout(), () -> {
            // A task that is still being prepared could create its volume again.
            String tasks = ApiRequest.filters(Map.of("name", List.of(run)));
            if (!api.list("/containers/json" + tasks + "&all=1").isEmpty()) {
                return "the test task has not been removed";
            }
            for (JsonView volume : api.get("/volumes" + FILTER).list("Volumes")) {
                if (!isReplicated(volume.texts("Labels"))) {
                    api.deleteIfExists("/volumes/" + ApiRequest.encode(volume.text("Name")));
                }
            }
            return "";
        });
    }

    private static boolean isReplicated(Map<String, String> labels) {
        return "replicated".equals(labels.get(SkepLabel.VOLUME.key()));
    }
}
