package io.skep.compose.adopt;

import static io.skep.compose.adopt.ComposeDocuments.set;

import io.skep.common.json.JsonView;
import io.skep.common.volume.MountLabels;
import java.util.ArrayList;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;
import java.util.TreeSet;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/** Removes from a service what a cluster lacks, and what would keep it from starting as it ran under Docker. */
final class ServiceAdjuster {
    /** The keys without which an application still works, with the pattern of their fields in {@code HostConfig}. */
    private static final Map<String, String> DISPENSABLE = new TreeMap<>(Map.ofEntries(
            Map.entry("annotations", "Annotations"),
            Map.entry("blkio_config", "Blkio.*"),
            Map.entry("cgroup_parent", "CgroupParent"),
            Map.entry("cpu_count", "CpuCount"),
            Map.entry("cpu_percent", "CpuPercent"),
            Map.entry("cpu_rt_period", "CpuRealtimePeriod"),
            Map.entry("cpu_rt_runtime", "CpuRealtimeRuntime"),
            Map.entry("cpu_shares", "CpuShares"),
            Map.entry("cpuset", "Cpuset.*"),
            Map.entry("oom_kill_disable", "OomKillDisable"),
            Map.entry("storage_opt", "StorageOpt"),
            Map.entry("userns_mode", "UsernsMode")));

    private final ObservedService observed;
    private final Map<String, ObservedService> project;
    private final Map<String, @Nullable Object> keys;
    private final JsonView service;
    private final ProjectReport report;
    private final String subject;

    ServiceAdjuster(
            ObservedService observed,
            Map<String, ObservedService> project,
            Map<String, @Nullable Object> keys,
            ProjectReport report) {
        this.observed = observed;
        this.project = project;
        this.keys = keys;
        this.service = new JsonView(keys);
        this.report = report;
        this.subject = "service " + observed.key();
    }

    void adjust(PortClaims ports) {
        dropUnsupported();
        dropPlacement();
        relaxDependencies();
        if (observed.isUnhealthy()) {
            keys.put("healthcheck", Map.of("disable", true));
            report.differs(
                    subject
                            + " is unhealthy, and Skep restarts unhealthy tasks, so it runs without its health check; repair or disable that before the next skep compose up");
        }
        if (!observed.runs()) {
            keys.put(
                    "ports",
                    service.list("ports").stream()
                            .filter(port -> keepsPort(port, ports))
                            .map(JsonView::fields)
                            .toList());
        }
    }

    private void dropUnsupported() {
        Set<String> lost = new TreeSet<>();
        JsonView host = observed.hostConfig();
        DISPENSABLE.forEach((key, fields) -> host.fields().forEach((field, value) -> {
            if (field.matches(fields) && !ComposeDocuments.isEmpty(value)) {
                lost.add(key);
            }
        }));
        if (!observed.config().text("Domainname").isEmpty()) {
            lost.add("domainname");
        }
        String usual = observed.docker().info().text("CgroupVersion").equals("2") ? "private" : "host";
        if (!List.of("", usual, observed.settings().text("default-cgroupns-mode"))
                .contains(host.text("CgroupnsMode"))) {
            lost.add("cgroup");
        }
        Stream.of("mac_address", "external_links").filter(keys::containsKey).forEach(lost::add);
        Map<String, Object> networks = new LinkedHashMap<>();
        service.members("networks").forEach((name, network) -> {
            Map<String, @Nullable Object> attachment = network.fields();
            Stream.of("mac_address", "interface_name", "link_local_ips")
                    .filter(network::has)
                    .forEach(lost::add);
            attachment.keySet().removeAll(lost);
            networks.put(name, attachment);
        });
        keys.put("networks", networks);
        keys.keySet().removeAll(lost);
        keys.keySet().removeAll(DISPENSABLE.keySet());
        // The mounts of volumes_from are among the container's own.
        keys.keySet().removeAll(List.of("domainname", "cgroup", "cgroupns_mode", "volumes_from"));
        if (!lost.isEmpty()) {
            report.omits(subject + " runs without " + String.join(", ", lost) + ", which services lack");
        }
    }

    /** Compose ignores these keys, so the host need not satisfy them. */
    private void dropPlacement() {
        List<String> ignored = new ArrayList<>(List.of(
                "deploy.placement.constraints",
                "deploy.placement.max_replicas_per_node",
                "deploy.resources.reservations.generic_resources"));
        if (!observed.isNative()) {
            ignored.add("platform");
        }
        // A global service would get neither directories in place nor pinned volumes.
        boolean hasData = observed.container().list("Mounts").stream()
                .anyMatch(
                        mount -> !mount.text("Type").equals("bind") || !MountLabels.isSystemPath(mount.text("Source")));
        if (service.text("deploy", "mode").startsWith("global") && (hasData || observed.replicas() > 1)) {
            ignored.add("deploy.mode");
        }
        for (String key : ignored) {
            if (service.has(key.split("\\.", -1))) {
                set(keys, key, null);
                report.differs(subject + " is adopted without " + key
                        + ", which decides where it runs from the next skep compose up on");
            }
        }
    }

    /** The next deployment of the files restores the dependencies, which restarts nothing. */
    private void relaxDependencies() {
        Map<String, Object> kept = new LinkedHashMap<>();
        service.members("depends_on").forEach((key, given) -> {
            ObservedService other = project.get(key);
            if (other == null) {
                return;
            }
            Map<String, @Nullable Object> dependency = given.fields();
            boolean completes = given.text("condition").equals("service_completed_successfully");
            if (completes && other.runs()) {
                report.blocker("service " + key + ", which " + observed.key()
                        + " waits for, has not completed; wait for it, or stop it");
            } else if (completes || other.isRestarting()) {
                dependency.put("required", false);
            }
            kept.put(key, dependency);
        });
        keys.put("depends_on", kept);
        keys.put(
                "links",
                service.strings("links").stream()
                        .filter(link -> project.containsKey(link.replaceFirst(":.*", "")))
                        .toList());
    }

    private boolean keepsPort(JsonView port, PortClaims ports) {
        String holder = ports.claim(port, observed.name());
        if (holder != null) {
            report.differs("the stopped " + subject + " is adopted without port " + port.text("published") + ", which "
                    + holder + " has; skep compose up publishes it again");
        }
        return holder == null;
    }
}
