package io.skep.api;

import io.skep.common.NodeCondition;
import io.skep.manager.ClusterAccess;
import io.skep.network.kernel.Differences.Difference;
import io.skep.network.kernel.Subnet;
import io.skep.network.overlay.GivenAddress;
import io.skep.store.ClusterState;
import io.skep.wire.NetworkAttachment;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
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
final class NetworkCheckEndpoints {
    private static final int WAIT_SECONDS_MAX = 300;
    private static final int PAUSE_MILLIS = 250;

    private final Gate gate;
    private final EngineGate engineGate;

    NetworkCheckEndpoints(Gate gate, EngineGate engineGate) {
        this.gate = gate;
        this.engineGate = engineGate;
    }

    void addTo(Router router) {
        router.add("GET", "/skep/network/check", this::check);
    }

    private Reply check(Call call) throws IOException, InterruptedException {
        long until = System.nanoTime() + TimeUnit.SECONDS.toNanos(seconds(call.query("wait")));
        String scope = call.query("scope").isEmpty() ? "host" : call.query("scope");
        if (!List.of("host", "paths", "all").contains(scope)) {
            throw new ApiException(400, "invalid scope \"" + scope + "\": expected host, paths or all");
        }
        List<NodeCondition> paths = scope.equals("host")
                ? List.of()
                : settled(() -> engineGate.engine().networks().dataPath().check(), until);
        List<Difference> differences = scope.equals("paths")
                ? List.of()
                : settled(() -> engineGate.engine().networkDifferences(given()), until);
        return Reply.json(JsonOut.object(out -> {
            out.array("Differences", differences, (item, each) -> {
                item.text("Where", each.where());
                item.text("What", each.what());
                item.text("WayOut", each.wayOut());
            });
            if (!scope.equals("host")) {
                out.array("Paths", paths, (item, each) -> {
                    item.text("Address", each.subject());
                    item.text("Message", each.message());
                    item.texts("Fix", each.fix().lines().toList());
                });
            }
        }));
    }

    private interface Check<T> {
        List<T> run() throws IOException, InterruptedException;
    }

    /** Repeats a check until it finds nothing or the time is up. */
    private static <T> List<T> settled(Check<T> check, long untilNanos) throws IOException, InterruptedException {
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
            throw refused(text);
        }
        throw refused(text);
    }

    private static ApiException refused(String text) {
        return new ApiException(400, "invalid wait \"" + text + "\": expected 0 to " + WAIT_SECONDS_MAX + " seconds");
    }

    /** Returns what managers gave to tasks and nodes; only a manager knows. */
    private List<GivenAddress> given() {
        ClusterAccess cluster = gate.clusterOrNull();
        if (cluster == null) {
            return List.of();
        }
        ClusterState state = cluster.local();
        List<GivenAddress> given = new ArrayList<>();
        for (Task task : state.tasks().values()) {
            Node node = state.nodes().get(task.getNodeId());
            boolean runs = task.getStatus().getState() == TaskState.RUNNING
                    && task.getDesiredState() == TaskState.RUNNING
                    && node != null
                    && node.getStatus().getState() == NodeStatus.State.READY;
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

    private static void add(List<GivenAddress> given, NetworkAttachment attachment, String owner, boolean runs) {
        if (attachment.getAddressesCount() > 0) {
            given.add(new GivenAddress(
                    attachment.getNetwork().getId(),
                    Subnet.parse(attachment.getAddresses(0)).address(),
                    owner,
                    runs));
        }
    }
}
