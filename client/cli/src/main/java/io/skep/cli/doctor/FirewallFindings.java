package io.skep.cli.doctor;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.status.NetworkCheckReport;
import io.skep.apitypes.status.StatusRoutes;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.common.firewall.InputRules;
import io.skep.common.network.FirewallAdvice;
import io.skep.common.network.FirewallAdvice.Port;
import io.skep.config.ListenHost;
import io.skep.dashboard.UserErrorText;
import io.skep.linux.SearchPath;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.stream.Collectors;
import org.jspecify.annotations.Nullable;

/**
 * The firewall checks of {@code skep doctor}. The host's rules are read for the API and the swarm's ports, which needs
 * no daemon; a running daemon also probes the paths to the other nodes.
 */
public final class FirewallFindings {
    private static final String FIREWALL = "firewall";
    private static final String PATHS = "data path";
    private static final String COMMAND = "\n        ";
    private static final int PROBE_TIMEOUT_SECONDS = 15;
    private static final List<Port> SWARM_PORTS =
            List.of(new Port(2377, "tcp"), new Port(7946, "tcp"), new Port(7946, "udp"), new Port(4789, "udp"));

    private FirewallFindings() {}

    /** Returns the findings, given the value of {@code DOCKER_HOST}. */
    public static List<Finding> of(List<ListenHost> listeners, @Nullable String dockerHost) {
        List<Finding> findings = new ArrayList<>(ofRules(listeners));
        // ConditionFindings reports a hung daemon, so a timeout is ignored here.
        findings.addAll(CompletableFuture.supplyAsync(
                        () -> ConditionFindings.sockets(listeners, dockerHost).stream()
                                .map(FirewallFindings::ofPaths)
                                .filter(found -> !found.isEmpty())
                                .findFirst()
                                .orElse(List.of()),
                        Thread::startVirtualThread)
                .completeOnTimeout(List.of(), PROBE_TIMEOUT_SECONDS, TimeUnit.SECONDS)
                .join());
        return findings;
    }

    static List<Finding> ofRules(List<ListenHost> listeners) {
        InputRules firewall;
        try {
            firewall = InputRules.read(program -> SearchPath.find(program).isPresent());
        } catch (IOException e) {
            return List.of(DoctorFindings.warn(
                    FindingCode.HOST_CHECK_SKIPPED,
                    FIREWALL,
                    "failed to read this host's firewall rules",
                    "run as root"));
        }
        List<Port> api = new ArrayList<>();
        for (ListenHost listener : listeners) {
            if (listener instanceof ListenHost.Tcp tcp && !tcp.isLoopback() && tcp.port() != 0) {
                api.add(new Port(tcp.port(), "tcp"));
            }
        }
        List<Finding> findings = new ArrayList<>();
        addBlocked(
                FindingCode.HOST_FIREWALL_BLOCKS_API, findings, firewall, api, "remote clients cannot reach the API");
        addBlocked(
                FindingCode.HOST_FIREWALL_BLOCKS_SWARM,
                findings,
                firewall,
                SWARM_PORTS,
                "other swarm nodes cannot reach this one");
        return findings.isEmpty()
                ? List.of(DoctorFindings.ok(FIREWALL, "no firewall rule on this host blocks Skep's ports"))
                : findings;
    }

    private static void addBlocked(
            FindingCode code, List<Finding> findings, InputRules firewall, List<Port> ports, String effect) {
        List<Port> blocked = ports.stream().distinct().filter(firewall::blocks).toList();
        if (!blocked.isEmpty()) {
            findings.add(DoctorFindings.warn(
                    code,
                    FIREWALL,
                    "this host blocks " + blocked.stream().map(Port::toString).collect(Collectors.joining(", "))
                            + ", so " + effect,
                    "with ufw, firewalld or nftables, run" + COMMAND
                            + String.join(COMMAND, FirewallAdvice.allowPorts(blocked))));
        }
    }

    private static List<Finding> ofPaths(String socket) {
        List<NetworkCheckReport.BlockedPath> paths;
        try {
            paths = new DaemonClient(socket)
                    .api()
                    .call(StatusRoutes.NETWORK_CHECK.at().withQuery(new NetworkCheckReport.Query("paths", "3")))
                    .paths();
        } catch (IOException e) {
            // skepd is stopped, has no engine, or this user may not use it.
            return List.of();
        }
        if (paths == null) {
            return List.of();
        }
        List<Finding> findings = new ArrayList<>();
        for (NetworkCheckReport.BlockedPath path : paths) {
            findings.add(DoctorFindings.fail(
                    FindingCode.NODE_DATA_PATH,
                    PATHS,
                    JsonFields.printable(UserErrorText.clean(path.message())),
                    path.fix().stream().map(JsonFields::printable).collect(Collectors.joining(COMMAND))));
        }
        return findings.isEmpty() ? List.of(DoctorFindings.ok(PATHS, "no path to another node is blocked")) : findings;
    }
}
