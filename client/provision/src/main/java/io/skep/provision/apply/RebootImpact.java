package io.skep.provision.apply;

import io.skep.apitypes.backup.BackupOverview;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.apitypes.balance.BalanceRoutes;
import io.skep.apitypes.balance.LossForecast;
import io.skep.apitypes.balance.RebalanceDetails;
import io.skep.apitypes.balance.RebalanceForecast;
import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.StatusEntry;
import io.skep.apitypes.stack.DeploymentRoutes;
import io.skep.apitypes.status.StatusReport;
import io.skep.apitypes.status.StatusRoutes;
import io.skep.apitypes.volume.ReplicationDetails;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.common.json.JsonView;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import io.skep.http.JsonText;
import java.io.IOException;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.TreeMap;

/** Asks a manager what the reboot of a node would interrupt, and what has not recovered from it. */
record RebootImpact(ApiClient api) {
    /** Returns a line for each service that would be down, and for a loss of the quorum or the floating address. */
    List<String> outages(String nodeId) throws IOException {
        LossForecast preview = api.call(BalanceRoutes.PREVIEW_LOSS.at().withQuery(new LossForecast.Query(nodeId)));
        List<String> lines = new ArrayList<>();
        for (LossForecast.Node loss : preview.nodes()) {
            if (!loss.keepsQuorum()) {
                lines.add(
                        "with fewer than three managers, the cluster accepts no commands and replaces no tasks meanwhile");
            }
            if (!preview.floatingAddress().isEmpty() && !loss.keepsAddress()) {
                lines.add("the floating address is down until the host is back");
            }
            for (LossForecast.Service service : loss.services()) {
                if (service.outcome() == LossForecast.Outcome.RETURNS && hasPeriodicData(loss, service.service())) {
                    lines.add(service.service()
                            + " may be down until the host is back: a failover of its app would lose writes");
                } else if (service.outcome() != LossForecast.Outcome.STAYS_UP) {
                    lines.add(service.service()
                            + (service.outcome() == LossForecast.Outcome.WAITS
                                    ? " is down until the host is back: "
                                    : " is down until it has started ")
                            + service.reason());
                }
            }
        }
        return lines;
    }

    private static boolean hasPeriodicData(LossForecast.Node loss, String service) {
        return loss.apps().stream()
                .anyMatch(app -> app.losesWritesSince() != null
                        && (service.equals(app.app()) || service.startsWith(app.app() + "_")));
    }

    /** Returns the work that must end before a node reboots or its daemon restarts, or an empty string. */
    String obstacle(String nodeId) throws IOException {
        String volume = volumeObstacle(api.call(VolumeRoutes.LIST.at()).volumes(), nodeId);
        if (!volume.isEmpty()) {
            return volume;
        }
        if (api.call(BackupRoutes.STATUS.at()).steps().stream().anyMatch(BackupOverview.Step::running)) {
            return "a backup is running";
        }
        if (api.call(BalanceRoutes.STATUS.at()).state() == RebalanceDetails.State.RUNNING) {
            return "tasks are being rebalanced";
        }
        // On any node, because such a task also ends with the manager that its client is connected to.
        for (JsonView task : api.find("/tasks" + ApiRequest.filters(Map.of("runtime", List.of("one-off"))))
                .list()) {
            if (task.text("DesiredState").matches("ready|running")) {
                return "a command of skep run is running as task " + task.text("Name");
            }
        }
        return api.call(DeploymentRoutes.LIST.at()).stream()
                .filter(update -> !update.finished())
                .map(update -> "stack " + update.stack() + " is being deployed")
                .findFirst()
                .orElse("");
    }

    static String volumeObstacle(List<VolumeDetails> volumes, String nodeId) {
        for (VolumeDetails volume : volumes) {
            ReplicationDetails pair = volume.replication();
            if (pair != null
                    && (volume.ownerId().equals(nodeId) || pair.standbyId().equals(nodeId))
                    && pair.state() != ReplicationDetails.State.OFF
                    && pair.state() != ReplicationDetails.State.IN_SYNC) {
                return "volume " + volume.name() + " is not in sync; see skep volume ls";
            }
            if (volume.hold() != null
                    || (volume.move() != null && !volume.move().hasEnded())) {
                return "volume " + volume.name() + " is being moved or restored";
            }
        }
        return "";
    }

    /** Returns whether a service has all its replicas on the node, and rebalancing would move one of them. */
    boolean needsRebalance(String nodeId) throws IOException {
        for (RebalanceForecast.Move move : api.call(BalanceRoutes.PLAN.at()).moves()) {
            String service = move.service();
            List<JsonView> tasks = api.list("/tasks?filters="
                    + ApiRequest.encode(JsonText.compact(
                            Map.of("service", List.of(service), "desired-state", List.of("running")))));
            if (tasks.size() > 1
                    && tasks.stream().allMatch(task -> task.text("NodeID").equals(nodeId))) {
                return true;
            }
        }
        return false;
    }

    /** Describes the unhealthy services, and the conditions of a node, by the ID of the service or node. */
    Map<String, String> problems(String nodeId) throws IOException {
        Map<String, String> problems = new TreeMap<>();
        Set<String> watched = new HashSet<>(Set.of(nodeId));
        for (JsonView service : api.list("/services?status=true")) {
            if (!service.has("JobStatus")) {
                watched.add(service.text("ID"));
                if (service.number("ServiceStatus", "RunningTasks") < service.number("ServiceStatus", "DesiredTasks")) {
                    problems.put(service.text("ID"), service.text("Spec", "Name") + ": not all tasks are running");
                }
            }
        }
        StatusReport status = api.call(StatusRoutes.STATUS.at());
        if (status.catchingUp()) {
            throw new IOException("the manager is catching up");
        }
        // A reboot waits for an app to return, even if its owner wants no alarm about it.
        List<StatusEntry> findings = new ArrayList<>(status.findings());
        status.acknowledged().stream()
                .filter(finding -> finding.severity() != Finding.Severity.NOTICE)
                .forEach(findings::add);
        for (StatusEntry finding : findings) {
            if (watched.contains(finding.id())
                    && (finding.kind() == Finding.Category.SERVICE || finding.kind() == Finding.Category.CONDITION)) {
                problems.put(finding.id(), finding.name() + ": " + finding.message());
            }
        }
        return problems;
    }
}
