package io.skep.provision.apply;

import io.skep.http.ApiStatusException;
import io.skep.provision.host.LinuxHost;
import io.skep.provision.host.SocketAccess;
import io.skep.provision.inventory.InventoryHost;
import io.skep.provision.plan.AddressPlanner;
import io.skep.provision.plan.ClusterPlan;
import io.skep.provision.plan.ClusterPlan.ClusterStep;
import io.skep.provision.plan.HostPlan;
import io.skep.provision.ssh.SshEndpoint;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentSkipListMap;

/**
 * Chooses TLS or ssh for each host's docker contexts, writes them and tests them. A context uses ssh if the host is
 * behind a jump host, or if this computer does not reach its API port.
 */
final class ClusterContexts {
    private final String cluster;
    private final ClusterHosts hosts;
    private final DockerContexts store;
    private final Path certificates;
    private final ProvisionProgress progress;

    /** Each host is examined once per command, because that may wait for a timeout. */
    private final Set<InventoryHost> examined = ConcurrentHashMap.newKeySet();

    private final Map<InventoryHost, SocketAccess> overSsh = new ConcurrentHashMap<>();

    /** The daemons' messages, by the name of the host. Such a host is reachable, so its context keeps TLS. */
    private final Map<String, String> denials = new ConcurrentSkipListMap<>();

    ClusterContexts(
            String cluster, ClusterHosts hosts, DockerContexts store, Path certificates, ProvisionProgress progress) {
        this.cluster = cluster;
        this.hosts = hosts;
        this.store = store;
        this.certificates = certificates;
        this.progress = progress;
    }

    /**
     * Replaces the planner's TLS endpoints where ssh is needed.
     *
     * @param current from {@link DockerContexts#current}
     */
    ClusterPlan extend(ClusterPlan plan, Map<String, String> current) throws IOException {
        // A host that fails here keeps TLS, and apply tests that.
        var _ = HostTasks.parallel(plan.hosts(), host -> {
            if (examined.add(host.host()) && needsSsh(host)) {
                overSsh.put(host.host(), SocketAccess.observe(hosts.driver(host.host())));
            }
        });
        Map<String, String> contexts = new LinkedHashMap<>(plan.contexts());
        List<String> warnings = new ArrayList<>(plan.warnings());
        avoidUnreachableFloatingAddress(plan, contexts).ifPresent(warnings::add);
        List<String> names = new ArrayList<>();
        List<String> users = new ArrayList<>();
        for (HostPlan host : plan.hosts()) {
            SocketAccess access = overSsh.get(host.host());
            if (access != null) {
                contexts.replaceAll(
                        (_, endpoint) -> endpoint.equals(tlsEndpoint(host)) ? sshEndpoint(host, access) : endpoint);
                names.add(host.host().name());
                if (!access.excludedUser().isEmpty()) {
                    users.add(access.excludedUser() + " on " + host.host().name());
                }
            }
        }
        if (names.isEmpty() && contexts.equals(plan.contexts())) {
            return plan;
        }
        Map<ClusterStep, String> steps = new EnumMap<>(ClusterStep.class);
        steps.putAll(plan.steps());
        steps.remove(ClusterStep.CONTEXTS);
        if (plan.failed().isEmpty()
                ? !current.equals(contexts)
                : !current.entrySet().containsAll(contexts.entrySet())) {
            steps.put(
                    ClusterStep.CONTEXTS,
                    "write the docker contexts " + cluster + " and " + cluster + "-HOST"
                            + (names.isEmpty() ? "" : ", over ssh for " + String.join(", ", names)));
        }
        if (!users.isEmpty()) {
            steps.put(
                    ClusterStep.SOCKET_ACCESS,
                    "add " + String.join(", ", users) + " to the group of the daemon's socket, for contexts over ssh;"
                            + " the group gives root access without a password");
        }
        return new ClusterPlan(
                plan.hosts(),
                plan.failed(),
                plan.problems(),
                warnings,
                steps,
                plan.removals(),
                plan.addressPool(),
                contexts);
    }

    /** Leaves the cluster's context at a manager if this computer is outside the LAN, and returns a warning then. */
    private Optional<String> avoidUnreachableFloatingAddress(ClusterPlan plan, Map<String, String> contexts)
            throws IOException {
        String floating = floatingEndpoint(plan);
        if (floating.isEmpty() || floating.equals(store.endpoint(cluster)) || responds(floating)) {
            return Optional.empty();
        }
        plan.hosts().stream()
                .filter(host -> host.host().isManager())
                .findFirst()
                .ifPresent(manager -> contexts.put(cluster, tlsEndpoint(manager)));
        return Optional.of("the docker context " + cluster
                + " uses the floating address only once this computer reaches the API at " + floating);
    }

    /** Returns the endpoint of the cluster's context if it is not a host's, and otherwise an empty string. */
    private String floatingEndpoint(ClusterPlan plan) {
        String endpoint = plan.contexts().getOrDefault(cluster, "");
        return plan.hosts().stream()
                        .anyMatch(host -> endpoint.equals(tlsEndpoint(host)) || endpoint.equals(plannedEndpoint(host)))
                ? ""
                : endpoint;
    }

    private boolean responds(String endpoint) {
        try {
            return ContextProbe.info(endpoint, certificates).has("Swarm");
        } catch (IOException e) {
            return isDenial(e);
        }
    }

    private static boolean isDenial(IOException failure) {
        return failure instanceof ApiStatusException response && response.status() == 403;
    }

    private boolean needsSsh(HostPlan host) throws IOException {
        String stored = store.endpoint(cluster + "-" + host.facts().machine().safeName());
        String tls = tlsEndpoint(host);
        if (hosts.usesProxy(host.host())) {
            return !stored.equals(tls) || !failure(host, tls).isEmpty();
        }
        return stored.startsWith(SshEndpoint.SCHEME) && !failure(host, tls).isEmpty();
    }

    /** Writes the contexts, and warns of those of the running hosts that fail. Returns one that reaches a manager. */
    Optional<String> apply(ClusterPlan plan, List<HostPlan> running) throws IOException {
        denials.clear();
        if (plan.steps().containsKey(ClusterStep.CONTEXTS)) {
            for (Map.Entry<String, String> context : plan.contexts().entrySet()) {
                store.write(context.getKey(), context.getValue(), certificates);
            }
            if (plan.failed().isEmpty()) {
                store.retain(plan.contexts().keySet());
            }
        }
        Map<HostPlan, String> failures = HostTasks.parallel(running, host -> {
            if (overSsh.containsKey(host.host())) {
                enableSsh(host);
            } else {
                testTls(plan, host);
            }
        });
        failures.forEach((host, reason) ->
                progress.note("warning: the docker context of " + host.host().name() + " does not work: " + reason));
        String floating = floatingEndpoint(plan);
        if (!floating.isEmpty()) {
            if (responds(floating)) {
                return Optional.of(cluster);
            }
            progress.note("warning: the docker context " + cluster + " does not work: no manager responds at "
                    + floating + "; see skep address status");
        }
        return running.stream()
                .filter(host -> host.host().isManager() && !failures.containsKey(host))
                .flatMap(host -> namesOf(plan, plannedEndpoint(host)).stream())
                .min(String::compareTo);
    }

    /** Fails if a daemon denied access to a context during the last {@link #apply}. */
    void requireNoDenial() throws IOException {
        if (!denials.isEmpty()) {
            throw new IOException("the cluster is running, but its docker contexts are denied on "
                    + String.join(", ", denials.keySet()) + ": "
                    + denials.values().iterator().next()
                    + "; if their certificate is revoked, " + OwnerAccess.FIX);
        }
    }

    private void enableSsh(HostPlan host) throws IOException {
        // The socket may have been created since the plan.
        SocketAccess access = SocketAccess.observe(hosts.driver(host.host()));
        if (!access.excludedUser().isEmpty()) {
            access.grant((LinuxHost) hosts.driver(host.host()));
            progress.note(host.host().name() + ": added " + access.excludedUser() + " to the group " + access.group());
        }
        String failure = failure(host, plannedEndpoint(host));
        if (!failure.isEmpty()) {
            throw new IOException(failure + "; make sure that ssh logs in without a question or an option:"
                    + " load your key with ssh-add, and Include any --ssh-config file in ~/.ssh/config");
        }
    }

    /** Falls back to ssh only if that needs no change to the host, because the plan listed none. */
    private void testTls(ClusterPlan plan, HostPlan host) throws IOException {
        String failure = failure(host, tlsEndpoint(host));
        if (failure.isEmpty()) {
            return;
        }
        SocketAccess access = SocketAccess.observe(hosts.driver(host.host()));
        String endpoint = sshEndpoint(host, access);
        if (!access.excludedUser().isEmpty()) {
            throw new IOException(failure + "; open that port to this computer, or add " + access.excludedUser()
                    + " to the group " + access.group() + " there and apply again for a context over ssh");
        }
        String sshFailure = failure(host, endpoint);
        if (!sshFailure.isEmpty()) {
            throw new IOException(failure + "; " + sshFailure + "; open the API port to this computer");
        }
        for (String name : namesOf(plan, tlsEndpoint(host))) {
            store.write(name, endpoint, certificates);
        }
        progress.note("The docker context of " + host.host().name() + " uses ssh (" + failure + ").");
    }

    /** Returns why an endpoint does not lead to the host, or an empty string if it does. */
    private String failure(HostPlan host, String endpoint) {
        try {
            String node = ContextProbe.info(endpoint, certificates).text("Swarm", "NodeID");
            String expected = host.facts().nodeId();
            return node.isEmpty() || expected.isEmpty() || node.equals(expected)
                    ? ""
                    : endpoint + " leads to another node";
        } catch (IOException e) {
            if (isDenial(e)) {
                denials.put(host.host().name(), String.valueOf(e.getMessage()));
                return "";
            }
            return "failed to connect to " + endpoint + ": " + e.getMessage();
        }
    }

    private String plannedEndpoint(HostPlan host) {
        SocketAccess access = overSsh.get(host.host());
        return access == null ? tlsEndpoint(host) : sshEndpoint(host, access);
    }

    private static String tlsEndpoint(HostPlan host) {
        return AddressPlanner.tlsEndpoint(host.host(), host.address());
    }

    private static String sshEndpoint(HostPlan host, SocketAccess access) {
        return new SshEndpoint(host.host().target(), access.path()).url();
    }

    private static List<String> namesOf(ClusterPlan plan, String endpoint) {
        return plan.contexts().entrySet().stream()
                .filter(context -> context.getValue().equals(endpoint))
                .map(Map.Entry::getKey)
                .toList();
    }
}
