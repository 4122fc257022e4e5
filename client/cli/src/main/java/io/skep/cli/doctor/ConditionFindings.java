package io.skep.cli.doctor;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.status.ConditionList;
import io.skep.apitypes.status.StatusRoutes;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.NodeCondition;
import io.skep.config.ListenHost;
import io.skep.dashboard.UserErrorText;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import org.jspecify.annotations.Nullable;

/** Turns the node conditions that the local daemon reports into {@code skep doctor} findings. */
public final class ConditionFindings {
    private static final String SUBJECT = "conditions";
    private static final String CONTAINERD = "containerd";
    private static final String UNIX = "unix://";
    private static final int TIMEOUT_SECONDS = 10;

    private ConditionFindings() {}

    /**
     * Returns the Unix sockets on this host that a Skep daemon may listen on.
     *
     * @param dockerHost the value of {@code DOCKER_HOST}
     */
    static List<String> sockets(List<ListenHost> configured, @Nullable String dockerHost) {
        List<String> hosts = new ArrayList<>();
        hosts.add(String.valueOf(dockerHost));
        configured.forEach(host -> hosts.add(host.toString()));
        hosts.addAll(List.of(UNIX + "/run/skep.sock", UNIX + "/run/docker.sock"));
        return hosts.stream()
                .filter(host -> host.startsWith(UNIX) && Files.exists(Path.of(host.substring(UNIX.length()))))
                .distinct()
                .toList();
    }

    /** Queries the first of the sockets that a Skep daemon listens on. Returns nothing if there is none. */
    public static List<Finding> of(List<ListenHost> configured, @Nullable String dockerHost) {
        List<String> hosts = sockets(configured, dockerHost);
        return CompletableFuture.supplyAsync(() -> query(hosts), Thread::startVirtualThread)
                .completeOnTimeout(
                        List.of(DoctorFindings.warn(
                                FindingCode.HOST_DAEMON_UNRESPONSIVE,
                                SUBJECT,
                                "the daemon did not respond within " + TIMEOUT_SECONDS + " s",
                                "see journalctl -u skepd")),
                        TIMEOUT_SECONDS,
                        TimeUnit.SECONDS)
                .join();
    }

    /**
     * Appends the node conditions to the host checks. A containerd condition replaces the OK finding that containerd is
     * installed.
     */
    public static void addTo(List<Finding> checks, List<Finding> conditions) {
        if (conditions.stream().anyMatch(condition -> condition.subject().name().equals(CONTAINERD))) {
            checks.removeIf(check -> check.subject().name().equals(CONTAINERD) && check.severity() == Severity.NOTICE);
        }
        checks.addAll(conditions);
    }

    private static List<Finding> query(List<String> hosts) {
        for (String host : hosts) {
            try {
                return findings(new DaemonClient(host).api().call(StatusRoutes.CONDITIONS.at()));
            } catch (IOException _) {
                // A stale socket, a Docker Engine, or a socket that this user may not open.
            }
        }
        return List.of();
    }

    private static List<Finding> findings(ConditionList response) {
        List<Finding> findings = new ArrayList<>();
        for (ConditionList.Condition condition : response.conditions()) {
            String node = condition.node().isEmpty() ? "" : "node " + condition.node() + ": ";
            String text =
                    NodeCondition.text(JsonFields.printable(UserErrorText.clean(condition.message())), condition.fix());
            String type = JsonFields.printable(condition.type());
            FindingCode code = FindingCode.ofCondition(type);
            String subject = type.equals(NodeCondition.Type.RUNTIME_UNAVAILABLE.id()) && node.isEmpty()
                    ? CONTAINERD
                    : type.replace('_', ' ');
            findings.add(
                    node.isEmpty() && NodeCondition.isBlocking(type)
                            ? DoctorFindings.fail(code, subject, text, "")
                            : DoctorFindings.warn(code, subject, node + text, ""));
        }
        return findings.isEmpty() ? List.of(DoctorFindings.ok(SUBJECT, "no node conditions reported")) : findings;
    }
}
