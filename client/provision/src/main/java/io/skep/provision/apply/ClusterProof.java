package io.skep.provision.apply;

import io.skep.common.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.provision.host.LinuxDockerHost;
import io.skep.provision.plan.HostPlan;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.charset.StandardCharsets;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.UUID;
import java.util.concurrent.ConcurrentHashMap;
import org.apache.commons.compress.archivers.tar.TarArchiveEntry;
import org.apache.commons.compress.archivers.tar.TarArchiveOutputStream;
import org.apache.commons.compress.archivers.tar.TarConstants;

/**
 * Proves that every Linux node runs a task and carries traffic. Each node gets a service with one task. The nodes form
 * a ring: a host connects to the next node's published port at its own address (the routing mesh), and the task there
 * asks the task after it by name (DNS and the overlay network).
 *
 * <p>No registry is needed. The image has only symbolic links, and the task runs the host's own bash and
 * systemd-socket-activate from read-only mounts, as an unprivileged user.
 */
final class ClusterProof {
    static final String IMAGE = "skep-cluster-probe:1";
    private static final String FILTER =
            "?filters=" + ApiRequest.encode("{\"label\":[\"" + SkepLabel.CLUSTER_PROBE.key() + "\"]}");
    private static final int PORT = 8080;

    private static final String SERVE =
            "read -t 3 -r request; printf '%s ' \"$NODE\";" + " [ \"$request\" = relay ] && exec 3<>\"/dev/tcp/$NEXT/"
                    + PORT + "\" && echo name >&3 && read -t 3 -r next <&3; echo \"$next\"";

    private final ClusterHosts hosts;
    private final ProvisionProgress progress;
    private final Duration timeout;
    private final String name = "skep-probe-" + UUID.randomUUID().toString().substring(0, 8);

    ClusterProof(ClusterHosts hosts, ProvisionProgress progress, Duration timeout) {
        this.hosts = hosts;
        this.progress = progress;
        this.timeout = timeout;
    }

    /** Tests the hosts, and leaves out those that fail. */
    void run(List<HostPlan> all) throws IOException {
        ApiClient manager = hosts.manager().api();
        removeProbes(manager);
        Map<HostPlan, String> images = new ConcurrentHashMap<>();
        leaveOut(HostTasks.parallel(all, host -> {
            String id = host.facts().nodeId();
            HostTasks.await(
                    timeout,
                    () -> !id.isEmpty() && hosts.manager().node(id).isHealthy()
                            ? ""
                            : "the node is not ready; see skep why "
                                    + host.facts().machine().hostname());
            if (host.facts().machine().windows()
                    || !host.settings().runsContainers()
                    || !hosts.manager().node(id).active()) {
                progress.status(host.host().name(), "ready; not tested, as it runs no Linux tasks");
            } else {
                progress.status(host.host().name(), "starting a test task");
                images.put(host, image(hosts.driver(host.host()).api()));
            }
        }));
        List<HostPlan> ring = all.stream().filter(images::containsKey).toList();
        if (ring.isEmpty()) {
            return;
        }
        try {
            manager.post(
                    "/networks/create",
                    Map.of("Name", name, "Driver", "overlay", "Labels", Map.of(SkepLabel.CLUSTER_PROBE.key(), "")));
            List<Integer> ports = new ArrayList<>();
            for (int i = 0; i < ring.size(); i++) {
                manager.post("/services/create", service(ring, i, images.getOrDefault(ring.get(i), IMAGE)));
                ports.add((int) manager.get("/services/" + name + "-" + i).list("Endpoint", "Ports").stream()
                        .mapToLong(port -> port.number("PublishedPort"))
                        .findFirst()
                        .orElse(0));
            }
            Map<HostPlan, String> notRunning = HostTasks.parallel(ring, host -> awaitTask(manager, ring.indexOf(host)));
            leaveOut(
                    notRunning.isEmpty()
                            ? HostTasks.parallel(ring, host -> probe(ring, ports, ring.indexOf(host)))
                            : notRunning);
        } finally {
            removeProbes(manager);
        }
    }

    private void leaveOut(Map<HostPlan, String> failures) {
        failures.forEach((host, reason) -> hosts.leaveOut(host.host(), reason));
    }

    private void awaitTask(ApiClient manager, int index) throws IOException {
        String path = "/tasks?filters=" + ApiRequest.encode("{\"service\":[\"" + name + "-" + index + "\"]}");
        HostTasks.await(timeout, () -> {
            String reason = "the test task is not running";
            for (JsonView task : manager.get(path).list()) {
                if (task.text("Status", "State").equals("running")) {
                    return "";
                }
                if (!task.text("Status", "Err").isEmpty()) {
                    reason = "the test task is not running: " + task.text("Status", "Err");
                }
            }
            return reason;
        });
    }

    private void probe(List<HostPlan> ring, List<Integer> ports, int index) throws IOException {
        HostPlan host = ring.get(index);
        int next = (index + 1) % ring.size();
        int last = (index + 2) % ring.size();
        boolean hasMesh = hasMesh(host);
        HostPlan entry = hasMesh
                ? host
                : ring.stream()
                        .filter(other -> other.host().runsSkep())
                        .findFirst()
                        .orElse(host);
        // Behind NAT, the advertised address is not the host's.
        String address = entry.facts().machine().owns(entry.address())
                ? entry.address()
                : entry.facts().machine().sshAddress();
        progress.status(host.host().name(), "testing the routing mesh and the overlay network");
        HostTasks.await(timeout, () -> {
            String response = hosts.driver(entry.host()).request(address, ports.get(next), "relay");
            if (response.equals(next + " " + last)) {
                return "";
            }
            return (response.startsWith(Integer.toString(next))
                            ? "the overlay network carries no traffic from "
                                    + ring.get(next).host().name() + " to "
                                    + ring.get(last).host().name()
                            : "the routing mesh does not reach the task on "
                                    + ring.get(next).host().name())
                    + "; run skep net check there";
        });
        progress.status(
                host.host().name(),
                hasMesh
                        ? "ready: runs tasks; overlay network and routing mesh work"
                        : "ready: runs tasks; overlay network works; routing mesh only through other nodes");
        if (!hasMesh) {
            progress.note(
                    "warning: the kernel of " + host.host().name() + " has no IPVS (module ip_vs), so Docker there"
                            + " serves neither published ports nor virtual IPs");
        }
    }

    /**
     * Whether the host supports the routing mesh. Docker needs IPVS, and has already loaded the module if it exists.
     */
    private boolean hasMesh(HostPlan host) throws IOException {
        return !(hosts.driver(host.host()) instanceof LinuxDockerHost docker)
                || docker.shell()
                        .run("[ ! -e /proc/net/ip_vs ] || echo yes\n", Map.of(), timeout)
                        .contains("yes");
    }

    private Map<String, Object> service(List<HostPlan> ring, int index, String image) {
        List<Map<String, Object>> mounts = new ArrayList<>();
        for (String directory : List.of("/usr", "/lib", "/bin")) {
            mounts.add(Map.of("Type", "bind", "Source", directory, "Target", directory, "ReadOnly", true));
        }
        Map<String, Object> container = Map.of(
                "Image",
                image,
                "Command",
                List.of(
                        "/usr/bin/systemd-socket-activate",
                        "--listen=0.0.0.0:" + PORT,
                        "--accept",
                        "--inetd",
                        "--setenv=NODE=" + index,
                        "--setenv=NEXT=tasks." + name + "-" + (index + 1) % ring.size(),
                        "/bin/bash",
                        "--norc",
                        "-c",
                        SERVE),
                "User",
                "65534:65534",
                "StopSignal",
                "SIGKILL",
                "Mounts",
                mounts);
        return Map.of(
                "Name", name + "-" + index,
                "Labels", Map.of(SkepLabel.CLUSTER_PROBE.key(), ""),
                "TaskTemplate",
                        Map.of(
                                "ContainerSpec", container,
                                "LogDriver", Map.of("Name", "none"),
                                "Networks", List.of(Map.of("Target", name)),
                                "Placement",
                                        Map.of(
                                                "Constraints",
                                                List.of("node.id=="
                                                        + ring.get(index)
                                                                .facts()
                                                                .nodeId()))),
                "EndpointSpec", Map.of("Ports", List.of(Map.of("Protocol", "tcp", "TargetPort", PORT))));
    }

    /** Returns the ID of the node's test image. Referencing it by ID avoids a registry request. */
    private static String image(ApiClient api) throws IOException {
        String path = "/images/" + IMAGE + "/json";
        if (api.find(path).value() == null) {
            ByteArrayOutputStream layer = new ByteArrayOutputStream();
            try (TarArchiveOutputStream tar = new TarArchiveOutputStream(layer)) {
                // The x64 dynamic linker is in /lib64. Use a symlink, because an ARM64 host may have no /lib64 to
                // mount.
                TarArchiveEntry directory = new TarArchiveEntry("lib64", TarConstants.LF_SYMLINK);
                directory.setLinkName("usr/lib64");
                tar.putArchiveEntry(directory);
                tar.closeArchiveEntry();
            }
            byte[] output =
                    api.download(ApiRequest.of("POST", "/images/create?fromSrc=-&repo=" + IMAGE.replace(":", "&tag="))
                            .withBody("application/x-tar", ByteBuffer.wrap(layer.toByteArray()))
                            .withTimeout(Duration.ofMinutes(1)));
            for (String line : new String(output, StandardCharsets.UTF_8)
                    .lines()
                    .filter(each -> each.contains("\"error\""))
                    .toList()) {
                String error =
                        JsonView.read(line.getBytes(StandardCharsets.UTF_8)).text("error");
                if (!error.isEmpty()) {
                    throw new IOException("failed to create the test image: " + error);
                }
            }
        }
        return api.get(path).text("Id");
    }

    /** Removes the probe services and networks, including leftovers of an interrupted run. */
    private void removeProbes(ApiClient manager) throws IOException {
        for (JsonView service : manager.get("/services" + FILTER).list()) {
            manager.delete("/services/" + ApiRequest.encode(service.text("ID")));
        }
        HostTasks.await(timeout, () -> {
            for (JsonView network : manager.get("/networks" + FILTER).list()) {
                manager.delete("/networks/" + ApiRequest.encode(network.text("Id")));
            }
            return "";
        });
    }
}
