package io.skep.notify;

import io.skep.apitypes.finding.Finding;
import io.skep.apitypes.finding.Finding.Severity;
import io.skep.apitypes.finding.Finding.Subject;
import io.skep.apitypes.finding.FindingCode;
import io.skep.apitypes.finding.Hint;
import io.skep.backup.app.AppBackupFindings;
import io.skep.backup.content.BackupWarnings;
import io.skep.backup.mount.MountCoverage;
import io.skep.backup.run.BackupStatus;
import io.skep.common.NodeCondition;
import io.skep.control.data.verdict.ProtectionFindings;
import io.skep.control.data.verdict.StandbyRepository;
import io.skep.control.data.verdict.UnprotectedApps;
import io.skep.control.data.volume.BackupRepositories;
import io.skep.control.deployment.update.RejectedServiceImages;
import io.skep.control.model.DumpFailure;
import io.skep.control.model.Nodes;
import io.skep.control.status.explain.ClusterConditions;
import io.skep.control.status.explain.ClusterStatus;
import io.skep.control.status.explain.ComposeProjectFindings;
import io.skep.control.status.explain.DataFindings;
import io.skep.control.status.explain.FindingSubjects;
import io.skep.control.status.explain.FloatingAddressStatus;
import io.skep.control.status.explain.FollowFindings;
import io.skep.control.status.explain.ImageUpdateFindings;
import io.skep.control.status.explain.ProjectFindings;
import io.skep.control.status.explain.ProxyStatus;
import io.skep.control.status.explain.RebootFindings;
import io.skep.control.status.explain.RecentDeployments;
import io.skep.control.status.explain.ReplicaFindings;
import io.skep.control.status.explain.ShutdownFindings;
import io.skep.control.status.explain.StackUpdateFindings;
import io.skep.store.ClusterState;
import io.skep.store.Consensus.Member;
import io.skep.wire.Cluster;
import io.skep.wire.Node;
import io.skep.wire.NodeConditionReport;
import io.skep.wire.NotificationChannel;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.Stream;

/** Collects the findings of all features, so that {@code skep status} and notifications report the same. */
public final class ClusterFindings {
    private static final int NOTICES_MAX = 100;

    private ClusterFindings() {}

    /** Returns the findings and notices of the optional features. {@code visible} is the caller's view of the state. */
    public static List<Finding> ofFeatures(
            ClusterState state, ClusterState visible, boolean administrator, Instant now) {
        List<Finding> findings = new ArrayList<>(new ProxyStatus(state, visible, now).findings());
        findings.addAll(StackUpdateFindings.of(visible, now));
        findings.addAll(DataFindings.of(state, visible));
        findings.addAll(ReplicaFindings.of(state, visible));
        findings.addAll(ProtectionFindings.of(state, visible, now));
        findings.addAll(backups(state, visible, administrator, now));
        for (String other : BackupRepositories.names(state).stream()
                .skip(1)
                .filter(_ -> administrator)
                .toList()) {
            ClusterState view = BackupRepositories.view(state, other);
            // The first repository has the same suspect data.
            backups(view, view, true, now).stream()
                    .filter(finding -> List.of(FindingCode.BACKUP_FAILED, FindingCode.BACKUP_OVERDUE)
                            .contains(finding.code()))
                    .forEach(finding -> findings.add(finding.withKey(other + " " + finding.key())));
        }
        findings.addAll(unprotectedData(state, visible, administrator));
        findings.addAll(FollowFindings.of(state, visible));
        findings.addAll(ImageUpdateFindings.of(state, visible, now));
        findings.addAll(RejectedServiceImages.findings(visible));
        findings.addAll(ProjectFindings.of(state, visible, now));
        findings.addAll(failingChannels(visible));
        if (administrator) {
            findings.addAll(AppBackupFindings.of(state));
            findings.addAll(missingSafeguards(state));
            findings.addAll(UnprotectedApps.of(state));
            findings.addAll(StandbyRepository.findings(state));
            findings.addAll(RebootFindings.of(state));
            findings.addAll(ShutdownFindings.of(state));
            findings.addAll(ComposeProjectFindings.of(state));
        }
        return findings;
    }

    /** Returns what an administrator's {@code skep status} shows on the leader, without the notices of verdicts. */
    static List<Finding> onLeader(ClusterState state, List<Member> members, String leaderId, Instant now) {
        List<Finding> findings = new ArrayList<>(new ClusterStatus(state, state, members, now).findings());
        for (Node node : state.nodes().values()) {
            if (Nodes.isReady(node)) {
                findings.addAll(conditions(FindingSubjects.of(node), ClusterConditions.of(state, node).stream()));
            }
            if (node.getId().equals(leaderId)) {
                FloatingAddressStatus.of(
                                state, members, leaderId, node.getDescription().getFloatingAddress())
                        .finding()
                        .ifPresent(findings::add);
            }
        }
        findings.addAll(ofFeatures(state, state, true, now));
        findings.addAll(ProjectFindings.unresolved(state, now));
        findings.replaceAll(new RecentDeployments(state, state, now)::addTo);
        return findings;
    }

    static Subject subject(NotificationChannel channel) {
        return new Subject("channel", channel.getId(), channel.getId());
    }

    private static List<Finding> failingChannels(ClusterState visible) {
        return visible.notificationChannels().values().stream()
                .filter(channel -> !channel.getError().isEmpty())
                .map(channel -> new Finding(
                        FindingCode.NOTIFICATION_FAILED,
                        Severity.WARNING,
                        subject(channel),
                        channel.getError(),
                        new Hint(
                                "check the server, or correct the channel with skep notify add; then test it",
                                "skep notify test " + channel.getId())))
                .toList();
    }

    /** Their texts never change, so that one acknowledgement lasts. */
    private static List<Finding> missingSafeguards(ClusterState state) {
        Cluster cluster = state.cluster();
        if (cluster == null || cluster.getRehearsal() || !AppBackupFindings.hasData(state)) {
            return List.of();
        }
        List<Finding> findings = new ArrayList<>();
        if (!cluster.getBackups().hasSettings()) {
            findings.add(new Finding(
                    FindingCode.NO_BACKUP,
                    Severity.WARNING,
                    Subject.CLUSTER,
                    "the apps have data, and nothing backs it up",
                    List.of(),
                    List.of(
                            new Hint("name a repository", "skep backup configure --help"),
                            new Hint("if another tool backs it up", "skep status ack no_backup"))));
        }
        if (state.notificationChannels().size() == 0) {
            findings.add(new Finding(
                    FindingCode.NO_CHANNEL,
                    Severity.WARNING,
                    Subject.CLUSTER,
                    "nobody is notified when an app or a backup fails",
                    List.of(),
                    List.of(
                            new Hint("add a channel", "skep notify add --help"),
                            new Hint("if another tool watches this server", "skep status ack no_channel"))));
        }
        return findings;
    }

    /** Leaves out the leader's backup conditions: {@link #backups} finds them also without a leader. */
    public static List<Finding> conditions(Subject node, Stream<NodeConditionReport> conditions) {
        return conditions
                .filter(condition -> !condition.getType().equals(NodeCondition.Type.BACKUP.id()))
                .map(condition -> ClusterStatus.finding(node, condition))
                .toList();
    }

    private static List<Finding> backups(ClusterState state, ClusterState visible, boolean administrator, Instant now) {
        List<Finding> findings = new ArrayList<>();
        BackupStatus status = new BackupStatus(state, now);
        for (BackupStatus.Step step : status.steps()) {
            VolumeRecord volume = visible.volumes().get(step.volume());
            if ((step.failed() || step.overdue()) && (administrator || volume != null)) {
                NodeCondition condition = status.condition(step.withError(
                        volume == null ? DumpFailure.withoutOutput(step.error()) : volume.getBackupError()));
                findings.add(new Finding(
                                step.failed() ? FindingCode.BACKUP_FAILED : FindingCode.BACKUP_OVERDUE,
                                Severity.WARNING,
                                step.volume().isEmpty()
                                        ? Subject.CLUSTER
                                        : new Subject("volume", step.volume(), step.volume()),
                                condition.message(),
                                List.of(),
                                Hint.ofFix(condition.fix()))
                        .withKey(step.app() == null ? step.kind() : step.name()));
            }
            if (volume != null) {
                BackupWarnings.finding(volume).ifPresent(findings::add);
            }
        }
        return findings;
    }

    /** Reports the data that a cluster with a repository does not back up. Most fixes need the admin role. */
    private static List<Finding> unprotectedData(ClusterState state, ClusterState visible, boolean administrator) {
        Cluster cluster = state.cluster();
        if (cluster == null || !cluster.getBackups().hasSettings()) {
            return List.of();
        }
        return MountCoverage.of(state).stream()
                .filter(mount -> mount.isUnprotected()
                        && visible.services().get(mount.service().getId()) != null)
                .limit(NOTICES_MAX)
                .map(mount -> new Finding(
                                FindingCode.MOUNT_NOT_BACKED_UP,
                                mount.isMissed() ? Severity.WARNING : Severity.NOTICE,
                                FindingSubjects.of(mount.service()),
                                mount.target() + " (" + mount.source() + ") is not backed up: " + mount.reason(),
                                List.of(),
                                administrator
                                        ? mount.hints()
                                        : List.of(new Hint("ask an administrator to back it up", "")))
                        .withKey(mount.target()))
                .toList();
    }
}
