package io.skep.daemon.metrics;

import io.skep.backup.run.BackupStatus;
import io.skep.backup.run.BackupStatus.Step;
import io.skep.backup.state.LocalBackups;
import io.skep.common.NodeCondition;
import io.skep.common.label.StackLabels;
import io.skep.control.data.volume.Replicas;
import io.skep.control.model.Nodes;
import io.skep.control.model.TaskStates;
import io.skep.control.status.explain.ClusterConditions;
import io.skep.control.status.explain.QuorumStatus;
import io.skep.control.status.explain.ServiceHealth;
import io.skep.control.status.explain.SwarmCertificate;
import io.skep.manager.ClusterAccess;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Node;
import io.skep.wire.NodeStatus;
import io.skep.wire.Service;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateStatus.UpdateState;
import io.skep.wire.VolumeRecord;
import java.io.IOException;
import java.time.Instant;
import java.util.EnumMap;
import java.util.LinkedHashMap;
import java.util.List;
import java.util.Map;
import java.util.TreeMap;
import java.util.stream.Collectors;
import java.util.stream.Stream;
import org.slf4j.Logger;
import org.slf4j.LoggerFactory;

/**
 * Writes the metrics of the whole cluster, from this manager's own state. Services and nodes are labelled by ID, and by
 * name only if {@link MetricSources#exposesNames}.
 */
final class ClusterMetrics {
    private static final Logger LOG = LoggerFactory.getLogger(ClusterMetrics.class);

    private final Exposition out;
    private final MetricSources sources;
    private final boolean catchingUp;
    private final ClusterState state;
    private final List<Member> members;
    private final Instant now;

    private record ServiceRow(Service service, MetricLabels labels, ServiceHealth health) {}

    ClusterMetrics(Exposition out, MetricSources sources, ClusterAccess cluster, Instant now) {
        this.out = out;
        this.sources = sources;
        this.catchingUp = cluster.isCatchingUp();
        this.state = cluster.localState();
        this.members = cluster.members();
        this.now = now;
    }

    void write(TaskActivity tasks) {
        writeQuorum();
        if (catchingUp) {
            return;
        }
        writeCounts();
        tasks.startDelays()
                .write(
                        out.histogram(
                                "swarm_dispatcher_scheduling_delay_seconds",
                                "Time from a task's creation until it runs"),
                        MetricLabels.NONE);
        writeServices(tasks);
        writeNodes();
        writeCertificates();
        new ProxyMetrics(out, sources).writeCertificates(state);
        writeRepositoryBackups();
        writeReplicas();
        new VerdictMetrics(state, sources.exposesNames()).write(out, now);
        writeLocalBackups();
    }

    private void writeQuorum() {
        QuorumStatus quorum = QuorumStatus.of(members);
        out.gauge("swarm_manager_leader", "Whether this manager is the leader")
                .add(!quorum.leaderId().isEmpty()
                        && quorum.leaderId().equals(sources.node().status().nodeId()));
        out.gauge("swarm_manager_quorum_members", "Raft members").add(members.size());
        out.gauge("swarm_manager_quorum_reachable", "Raft members that the leader can reach")
                .add((double) members.stream().filter(Member::reachable).count());
        out.gauge("skep_quorum_available", "Whether this manager has a leader with a majority")
                .add(quorum.isAvailable());
        out.gauge("swarm_manager_state_version", "Version of the cluster state that this manager has applied")
                .add((double) state.version());
    }

    private void writeCounts() {
        out.gauge("swarm_manager_services_total", "Services")
                .add(state.services().size());
        out.gauge("swarm_manager_networks_total", "Networks")
                .add(state.networks().size());
        out.gauge("swarm_manager_secrets_total", "Secrets").add(state.secrets().size());
        out.gauge("swarm_manager_configs_total", "Configs").add(state.configs().size());
        out.gauge("swarm_manager_nodes", "Nodes by state");
        writeStates(count(
                NodeStatus.State.class,
                state.nodes().values().stream().map(node -> node.getStatus().getState())));
        out.gauge("swarm_manager_tasks_total", "Tasks by state");
        writeStates(count(
                TaskState.class,
                state.tasks().values().stream().map(task -> task.getStatus().getState())));
    }

    /** Counts the occurrences of each state, including states with a count of zero. */
    private static <S extends Enum<S>> Map<S, Integer> count(Class<S> type, Stream<S> states) {
        Map<S, Integer> counts = new EnumMap<>(type);
        known(type).forEach(each -> counts.put(each, 0));
        states.forEach(each -> counts.merge(each, 1, Integer::sum));
        return counts;
    }

    private static <S extends Enum<S>> Stream<S> known(Class<S> type) {
        return Stream.of(type.getEnumConstants()).filter(each -> !each.name().equals("UNRECOGNIZED"));
    }

    private void writeStates(Map<? extends Enum<?>, Integer> counts) {
        counts.forEach((each, count) -> out.add(MetricLabels.of("state", each), count));
    }

    private void writeServices(TaskActivity tasks) {
        List<ServiceRow> services = state.services().values().stream()
                .map(service -> new ServiceRow(service, labels(service), ServiceHealth.of(state, service, now)))
                .toList();
        List<ServiceRow> replicated = services.stream()
                .filter(row -> !TaskStates.isJob(row.service()))
                .toList();
        out.gauge("skep_service_desired_replicas", "Replicas that should run");
        replicated.forEach(row -> out.add(row.labels(), (double) row.health().desired()));
        out.gauge("skep_service_running_replicas", "Replicas that run");
        replicated.forEach(row -> out.add(row.labels(), (double) row.health().running()));
        out.gauge("skep_service_unreachable_replicas", "Running replicas that clients cannot reach, by broken step");
        for (ServiceRow row : replicated) {
            Map<String, Integer> counts = new TreeMap<>();
            row.health()
                    .outages()
                    .forEach(each -> counts.merge(each.faults().getFirst().key(), 1, Integer::sum));
            counts.forEach((step, count) -> out.add(row.labels().and("step", step), count));
        }
        out.gauge("skep_service_healthy", "Whether skep status finds the service or job healthy");
        services.forEach(row -> out.add(row.labels(), row.health().state() == ServiceHealth.State.HEALTHY));
        out.counter("skep_service_restarts_total", "Tasks that exited and were replaced");
        services.forEach(row ->
                out.add(row.labels(), (double) tasks.restarts(row.service().getId())));
        out.gauge("skep_service_update_state", "1 for the state of the service's last update, else 0");
        Map<UpdateState, MetricLabels> updates = new EnumMap<>(UpdateState.class);
        known(UpdateState.class)
                .filter(update -> update != UpdateState.UNKNOWN)
                .forEach(update -> updates.put(update, MetricLabels.of("state", update)));
        for (ServiceRow row : replicated) {
            UpdateState current = row.service().getUpdateStatus().getState();
            updates.forEach((update, label) -> out.add("", row.labels(), label, update == current ? 1 : 0));
        }
    }

    private MetricLabels labels(Service service) {
        MetricLabels id = MetricLabels.of("service_id", service.getId());
        return !sources.exposesNames()
                ? id
                : id.and("service", DisplayFormat.serviceName(service))
                        .andUnlessEmpty(
                                "stack",
                                service.getSpec().getAnnotations().getLabelsOrDefault(StackLabels.NAMESPACE, ""));
    }

    private MetricLabels labels(Node node) {
        MetricLabels id = MetricLabels.of("node_id", node.getId());
        return sources.exposesNames() ? id.and("node", DisplayFormat.name(node)) : id;
    }

    private void writeNodes() {
        out.gauge("skep_node_ready", "Whether the node is ready");
        for (Node node : state.nodes().values()) {
            out.add(
                    labels(node)
                            .and("role", node.getRole())
                            .and("availability", node.getSpec().getAvailability()),
                    Nodes.isReady(node));
        }
        out.gauge("skep_node_conditions", "Conditions of each ready node by type; absent if there are none");
        for (Node node : state.nodes().values()) {
            if (Nodes.isReady(node)) {
                Map<String, Integer> counts = new TreeMap<>();
                ClusterConditions.of(state, node).forEach(each -> counts.merge(each.getType(), 1, Integer::sum));
                counts.forEach((type, count) -> out.add(labels(node).and("type", type), count));
            }
        }
    }

    private void writeCertificates() {
        Map<MetricLabels, SwarmCertificate> certificates = new LinkedHashMap<>();
        SwarmCertificate root = SwarmCertificate.ofRoot(state);
        if (root != null) {
            certificates.put(MetricLabels.of("certificate", "ca"), root);
        }
        for (Node node : state.nodes().values()) {
            SwarmCertificate leaf = SwarmCertificate.of(node);
            if (leaf != null) {
                certificates.put(labels(node).and("certificate", "node"), leaf);
            }
        }
        out.gauge("skep_swarm_certificate_expiry_timestamp_seconds", "Expiry of the root CA and node certificates");
        certificates.forEach(
                (labels, each) -> out.add(labels, (double) each.expiry().getEpochSecond()));
        out.gauge("skep_swarm_certificate_expiring", "Whether the certificate should have been renewed by now");
        certificates.forEach((labels, each) -> out.add(labels, each.isExpiring(now)));
    }

    private void writeReplicas() {
        List<VolumeRecord> volumes = state.volumes().values().stream()
                .filter(volume -> volume.getReplication().getWanted()
                        && !volume.getNodeId().isEmpty())
                .toList();
        out.gauge("skep_volume_standby_in_sync", "Whether a replicated volume has two current copies");
        volumes.forEach(volume -> out.add(
                MetricLabels.of("volume", volume.getName()),
                Replicas.isInSync(volume) && !Replicas.pair(volume).getPrimaryOutdated()));
    }

    private void writeRepositoryBackups() {
        Map<MetricLabels, List<Step>> kinds = new BackupStatus(state, now)
                .steps().stream()
                        .collect(Collectors.groupingBy(
                                step -> MetricLabels.of("kind", step.kind()), LinkedHashMap::new, Collectors.toList()));
        out.gauge("skep_backups_failed", "Backup steps whose last attempt failed");
        kinds.forEach((kind, steps) ->
                out.add(kind, (double) steps.stream().filter(Step::failed).count()));
        out.gauge("skep_backups_overdue", "Backup steps that are overdue");
        kinds.forEach((kind, steps) ->
                out.add(kind, (double) steps.stream().filter(Step::overdue).count()));
        out.gauge(
                "skep_backups_last_success_timestamp_seconds",
                "The oldest of the steps' last successes; 0 if one has never succeeded");
        kinds.forEach((kind, steps) -> out.add(
                kind,
                steps.stream()
                        .map(Step::lastSuccess)
                        .mapToDouble(time -> time == null ? 0 : (double) time.getEpochSecond())
                        .min()
                        .orElse(0)));
    }

    private void writeLocalBackups() {
        out.gauge("skep_local_backup_failed", "Whether this manager fails to write its local backups")
                .add(sources.node().conditions().stream()
                        .anyMatch(active -> active.condition().type() == NodeCondition.Type.LOCAL_BACKUP));
        out.gauge("skep_local_backup_timestamp_seconds", "Time of this manager's newest local backup");
        try {
            List<LocalBackups.Entry> backups = sources.node().localBackups();
            if (!backups.isEmpty()) {
                out.add((double) backups.getFirst().time().getEpochSecond());
            }
        } catch (IOException e) {
            LOG.debug("metrics: failed to list the local backups: {}", e.getMessage());
        }
    }
}
