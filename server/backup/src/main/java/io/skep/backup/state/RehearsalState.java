package io.skep.backup.state;

import io.skep.certs.Identifiers;
import io.skep.certs.swarm.JoinToken;
import io.skep.certs.swarm.RootCertificateAuthority;
import io.skep.common.label.SkepLabel;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.mount.NamedMount;
import io.skep.control.model.Lookups;
import io.skep.control.model.Rehearsal;
import io.skep.control.model.TaskStates;
import io.skep.control.service.job.JobRuns;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.store.view.DisplayFormat;
import io.skep.wire.Cluster;
import io.skep.wire.JobRun;
import io.skep.wire.Mount;
import io.skep.wire.Network;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.VolumeRecord;
import java.security.SecureRandom;
import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.Set;
import org.jspecify.annotations.Nullable;

/**
 * Turns a restored state into that of a {@link Rehearsal}. What would reach the real cluster or the outside world is
 * removed, not switched off, so that no code needs to know about rehearsals to leave it alone.
 */
public final class RehearsalState {
    private static final Set<String> LAN_DRIVERS = Set.of("macvlan", "ipvlan");

    private RehearsalState() {}

    /** Isolates a restored state, which must wait for no worker. */
    public static ClusterState isolate(ClusterState restored, Instant now, SecureRandom random) {
        Transaction transaction = new Transaction(restored, now);
        transaction.put(Kind.CLUSTER, isolate(Lookups.requireCluster(restored), now, random));
        restored.notificationChannels()
                .values()
                .forEach(channel -> transaction.remove(Kind.NOTIFICATION_CHANNEL, channel.getId()));
        restored.followedStacks().values().forEach(stack -> transaction.remove(Kind.FOLLOWED_STACK, stack.getId()));
        restored.imageWatches().values().forEach(watch -> transaction.remove(Kind.IMAGE_WATCH, watch.getId()));
        // A later, real restore on this host must not take the rehearsal's volumes for newer copies.
        for (VolumeRecord volume : restored.volumes().values()) {
            transaction.put(
                    Kind.VOLUME,
                    volume.toBuilder().setUid(Identifiers.next(random)).build());
        }
        restored.services().values().forEach(service -> holdBack(transaction, now, service));
        return transaction.commit();
    }

    private static Cluster isolate(Cluster real, Instant now, SecureRandom random) {
        Cluster.Builder cluster = real.toBuilder().setRehearsal(true).clearFloatingAddress();
        if (real.hasProxyIssuers()) {
            cluster.getProxyIssuersBuilder().clearAcme().clearAccount();
        }
        if (real.getBackups().hasSettings()) {
            cluster.getBackupsBuilder()
                    .clearOthers()
                    .getSettingsBuilder()
                    .setIntervalSeconds(0)
                    .getRepositoryBuilder()
                    .setReadOnly(true);
        }
        // With another CA, neither cluster accepts the nodes of the other, whatever names and addresses lead there.
        RootCertificateAuthority authority = RootCertificateAuthority.create(now);
        cluster.getSpecBuilder().getCaConfigBuilder().clearSigningCaCert().clearSigningCaKey();
        cluster.getRootCaBuilder()
                .clearRootRotation()
                .setCaKey(authority.keyPem())
                .setCaCert(authority.certificatePem())
                .setCaCertHash(authority.trustRoot().digest())
                .getJoinTokensBuilder()
                .setWorker(JoinToken.generate(authority.trustRoot(), random).text())
                .setManager(JoinToken.generate(authority.trustRoot(), random).text());
        return cluster.build();
    }

    private static void holdBack(Transaction transaction, Instant now, Service service) {
        ClusterState state = transaction.state();
        Service.Builder changed = service.toBuilder();
        if (externalResource(state, service) != null) {
            constrain(changed.getSpecBuilder());
            if (service.hasPreviousSpec()) {
                constrain(changed.getPreviousSpecBuilder());
            }
        }
        if (JobRuns.inProgress(service.getSchedule()) != null) {
            JobRuns.finish(changed, JobRun.State.REPLACED, "", now);
        }
        if (!changed.build().equals(service)) {
            transaction.put(Kind.SERVICE, changed.build());
            // A task that is not assigned yet would start with its own copy of the spec.
            state.tasksOfService(service.getId()).stream()
                    .filter(task -> !TaskStates.isTerminal(task))
                    .forEach(task -> transaction.remove(Kind.TASK, task.getId()));
        }
    }

    private static void constrain(ServiceSpec.Builder spec) {
        spec.getAnnotationsBuilder().removeLabels(SkepLabel.PROJECT_NODE.key());
        if (!spec.getTask().getPlacement().getConstraintsList().contains(Rehearsal.CONSTRAINT)) {
            spec.getTaskBuilder().getPlacementBuilder().addConstraints(Rehearsal.CONSTRAINT);
        }
    }

    /** Names something that a task of the service would share with the real cluster's, or returns null. */
    private static @Nullable String externalResource(ClusterState state, Service service) {
        for (Mount mount : service.getSpec().getTask().getContainer().getMountsList()) {
            MountData data = MountData.of(mount);
            // A volume with o=bind usually stands for a share that the host has mounted.
            if (data.isWritableData()
                    && (data instanceof MountData.External
                            || (data instanceof MountData.HostPath host && !host.isBind()))) {
                return "the storage at " + mount.getTarget();
            }
        }
        for (NamedMount mount : NamedMount.ofAllSlots(state, service)) {
            VolumeRecord volume = state.volumes().get(mount.name());
            if (mount.isWriter() && volume != null && volume.getKind() == VolumeRecord.Kind.SHARED) {
                return "shared volume " + mount.name();
            }
        }
        for (var attachment : Lookups.networksOf(service.getSpec())) {
            Network network = Lookups.network(state, attachment.getTarget());
            if (network != null
                    && LAN_DRIVERS.contains(network.getSpec().getDriverConfig().getName())) {
                return "its address in network "
                        + network.getSpec().getAnnotations().getName();
            }
        }
        return null;
    }

    /** Describes how the rehearsal of a state differs from its restore. */
    public static List<String> describe(ClusterState state) {
        List<String> lines = new ArrayList<>(List.of(
                "rehearse with a new swarm CA and new join tokens, so that no real node can connect",
                "leave out the floating address, notification channels, heartbeat and followed repositories",
                "run no image updates, certificate orders, scheduled jobs or backups"));
        List<String> pending = new ArrayList<>();
        for (Service service : state.services().values()) {
            String resource = externalResource(state, service);
            if (resource != null) {
                pending.add("keep the tasks of service " + DisplayFormat.serviceName(service)
                        + " pending, because the real cluster uses " + resource);
            }
        }
        pending.stream().sorted().forEach(lines::add);
        return lines;
    }
}
