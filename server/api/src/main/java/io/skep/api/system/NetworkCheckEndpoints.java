package io.skep.api.system;

import io.skep.api.http.Router;
import io.skep.apitypes.ApiException;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.status.NetworkCheckReport;
import io.skep.apitypes.status.NetworkCheckReport.DifferenceCode;
import io.skep.apitypes.status.StatusRoutes;
import io.skep.common.NodeCondition;
import io.skep.common.network.Subnet;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.manager.ClusterAccess;
import io.skep.network.kernel.NetworkDiff.Difference;
import io.skep.network.overlay.AllocatedAddress;
import io.skep.operations.ClusterProvider;
import io.skep.operations.EngineProvider;
import io.skep.operations.TaskNames;
import io.skep.store.ClusterState;
import io.skep.wire.NetworkAttachment;
import io.skep.wire.Node;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.TimeUnit;

/**
 * {@code /skep/network/check}, for {@code skep net check}: reports where this host's network state differs from the
 * state that containers, managers and other nodes expect.
 *
 * <p>Changes in progress cause transient differences, so the check repeats until it finds none, for at most the number
 * of seconds that the caller specifies.
 *
 * <p>The parameter {@code scope} selects the checks: {@code host} (the default) for that comparison, {@code paths} for
 * probes of the paths to the other nodes, or {@code all}.
 */
public final class NetworkCheckEndpoints {
    private static final int WAIT_SECONDS_MAX = 300;
    private static final int PAUSE_MILLIS = 250;

    private final ClusterProvider clusterProvider;
    private final EngineProvider engineProvider;

    public NetworkCheckEndpoints(ClusterProvider clusterProvider, EngineProvider engineProvider) {
        this.clusterProvider = clusterProvider;
        this.engineProvider = engineProvider;
    }

    public void addTo(Router router) {
        router.add(StatusRoutes.NETWORK_CHECK, call -> check(call.query()));
    }

    private NetworkCheckReport check(NetworkCheckReport.Query query) throws IOException, InterruptedException {
        long until = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds(query.waitSeconds()));
        String scope = query.scope().isEmpty() ? "host" : query.scope();
        if (!List.of("host", "paths", "all").contains(scope)) {
            throw new ApiException(400, "invalid scope \"" + scope + "\": expected host, paths or all");
        }
        List<NodeCondition> paths = scope.equals("host")
                ? List.of()
                : retryUntilClean(
                        () -> engineProvider.engine().networks().dataPath().check(), until);
        List<Difference> differences = scope.equals("paths")
                ? List.of()
                : retryUntilClean(() -> engineProvider.engine().networkDifferences(allocatedAddresses()), until);
        return new NetworkCheckReport(
                differences.stream()
                        .map(each -> new NetworkCheckReport.Difference(
                                each.subject(), each.problem(), each.fix(), code(each)))
                        .toList(),
                scope.equals("host")
                        ? null
                        : paths.stream()
                                .map(each -> new NetworkCheckReport.BlockedPath(
                                        each.subject(),
                                        each.message(),
                                        each.fix().lines().toList(),
                                        FindingCode.ofCondition(each.type().id())))
                                .toList());
    }

    private static DifferenceCode code(Difference difference) {
        return switch (difference.kind()) {
            case INTERFACE -> DifferenceCode.INTERFACE;
            case NAMESPACE -> DifferenceCode.NAMESPACE;
            case ROUTE -> DifferenceCode.ROUTE;
            case NEIGHBOR -> DifferenceCode.NEIGHBOR;
            case RULESET -> DifferenceCode.RULESET;
            case HOST_FIREWALL -> DifferenceCode.HOST_FIREWALL;
            case SYSCTL -> DifferenceCode.SYSCTL;
            case IPSEC -> DifferenceCode.IPSEC;
            case DNS -> DifferenceCode.DNS;
            case ANNOUNCEMENT -> DifferenceCode.ANNOUNCEMENT;
            case CONFIGURATION -> DifferenceCode.CONFIGURATION;
            case INCOMPLETE -> DifferenceCode.INCOMPLETE;
        };
    }

    private interface Check<T> {
        List<T> run() throws IOException, InterruptedException;
    }

    /** Repeats a check until it finds nothing or the time is up. */
    private static <T> List<T> retryUntilClean(Check<T> check, long untilNanos)
            throws IOException, InterruptedException {
        List<T> found = check.run();
        while (!found.isEmpty() && System.nanoTime() < untilNanos) {
            Thread.sleep(PAUSE_MILLIS);
            found = check.run();
        }
        return found;
    }

    private static int seconds(String text) {
        try {
            int seconds = text.isEmpty() ? 0 : Integer.parseInt(text);
            if (seconds >= 0 && seconds <= WAIT_SECONDS_MAX) {
                return seconds;
            }
        } catch (NumberFormatException e) {
            throw invalidWait(text);
        }
        throw invalidWait(text);
    }

    private static ApiException invalidWait(String text) {
        return new ApiException(400, "invalid wait \"" + text + "\": expected 0 to " + WAIT_SECONDS_MAX + " seconds");
    }

    /** Returns the addresses allocated to tasks and nodes; empty unless this node is a manager. */
    private List<AllocatedAddress> allocatedAddresses() {
        ClusterAccess cluster = clusterProvider.clusterOrNull();
        if (cluster == null) {
            return List.of();
        }
        ClusterState state = cluster.localState();
        List<AllocatedAddress> given = new ArrayList<>();
        for (Task task : state.tasks().values()) {
            Node node = state.nodes().get(task.getNodeId());
            boolean runs = TaskStates.isServing(task)
                    && task.getDesiredState() == TaskState.RUNNING
                    && node != null
                    && Nodes.isReady(node);
            String service = task.getServiceAnnotations().getName();
            String name = service.isEmpty()
                    ? "a container on "
                            + (node == null
                                    ? task.getNodeId()
                                    : node.getDescription().getHostname())
                    : TaskNames.of(task, service);
            task.getNetworksList().forEach(each -> add(given, each, name, runs));
        }
        for (Node node : state.nodes().values()) {
            node.getAttachmentsList()
                    .forEach(each -> add(given, each, node.getDescription().getHostname(), false));
        }
        return given;
    }

    private static void add(List<AllocatedAddress> given, NetworkAttachment attachment, String owner, boolean runs) {
        if (attachment.getAddressesCount() > 0) {
            given.add(new AllocatedAddress(
                    attachment.getNetwork().getId(),
                    Subnet.parse(attachment.getAddresses(0)).address(),
                    owner,
                    runs));
        }
    }
}
