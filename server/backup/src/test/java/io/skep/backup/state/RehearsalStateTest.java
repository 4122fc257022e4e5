package io.skep.backup.state;

import static io.skep.backup.state.BackupFixtures.NOW;
import static java.util.Objects.requireNonNull;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.backup.run.BackupStatus;
import io.skep.control.model.Lookups;
import io.skep.control.model.Rehearsal;
import io.skep.control.service.job.JobRuns;
import io.skep.control.status.explain.RehearsalFindings;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.Cluster;
import io.skep.wire.FollowedStack;
import io.skep.wire.ImageWatch;
import io.skep.wire.JobRun;
import io.skep.wire.Mount;
import io.skep.wire.Network;
import io.skep.wire.NotificationChannel;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.VolumeRecord;
import java.security.SecureRandom;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

final class RehearsalStateTest {
    private final Transaction real = new Transaction(BackupFixtures.STATE, NOW);

    private ClusterState isolated() {
        return RehearsalState.isolate(real.state(), NOW, new SecureRandom());
    }

    /** Adds a service with one task that is not assigned yet. */
    private void addService(String name, Consumer<Service.Builder> change) {
        Service.Builder service = Service.newBuilder().setId(name);
        service.getSpecBuilder().getAnnotationsBuilder().setName(name);
        service.getSpecBuilder().getReplicatedBuilder().setReplicas(1);
        change.accept(service);
        real.put(Kind.SERVICE, service.build());
        real.put(Kind.TASK, Task.newBuilder().setId(name).setServiceId(name).build());
    }

    private static Mount.Builder mount(Service.Builder service, String volume) {
        return service.getSpecBuilder()
                .getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(Mount.Type.VOLUME)
                .setSource(volume)
                .setTarget("/data");
    }

    private static void onDevice(Mount.Builder mount, String type) {
        mount.getVolumeOptionsBuilder()
                .getDriverConfigBuilder()
                .putOptions("type", type)
                .putOptions("device", "device");
    }

    @Test
    void removesWhatReachesOutside() {
        Cluster.Builder cluster =
                Lookups.requireCluster(real.state()).toBuilder().setFloatingAddress("192.0.2.9");
        cluster.getProxyIssuersBuilder().getAcmeBuilder().setDnsProvider("rfc2136");
        cluster.getProxyIssuersBuilder().addPrivateCasBuilder().setDomain("home");
        cluster.getBackupsBuilder().getSettingsBuilder().setIntervalSeconds(60).setPassword("kept");
        real.put(Kind.CLUSTER, cluster.build());
        real.put(
                Kind.NOTIFICATION_CHANNEL,
                NotificationChannel.newBuilder().setId("monitor").build());
        real.put(Kind.FOLLOWED_STACK, FollowedStack.newBuilder().setId("shop").build());
        real.put(Kind.IMAGE_WATCH, ImageWatch.newBuilder().setId("web").build());
        real.put(
                Kind.VOLUME,
                VolumeRecord.newBuilder().setName("data").setUid("real").build());

        ClusterState state = isolated();

        Cluster rehearsal = Lookups.requireCluster(state);
        assertThat(rehearsal.getFloatingAddress()).isEmpty();
        assertThat(rehearsal.getProxyIssuers().hasAcme()).isFalse();
        assertThat(rehearsal.getProxyIssuers().getPrivateCasList()).hasSize(1);
        assertThat(rehearsal.getRootCa().getCaKey())
                .isNotEqualTo(cluster.getRootCa().getCaKey());
        assertThat(rehearsal.getBackups().getSettings().getPassword()).isEqualTo("kept");
        assertThat(new BackupStatus(state, NOW).nextRun()).isNull();
        assertThat(state.notificationChannels().values()).isEmpty();
        assertThat(state.followedStacks().values()).isEmpty();
        assertThat(state.imageWatches().values()).isEmpty();
        assertThat(requireNonNull(state.volumes().get("data")).getUid()).isNotEqualTo("real");
        assertThat(RehearsalFindings.of(real.state(), real.state())).isEmpty();
    }

    @Test
    void holdsBackTheServicesThatShareStorageOrAnAddressWithTheRealCluster() {
        Network.Builder lan = Network.newBuilder().setId("lan");
        lan.getSpecBuilder().getAnnotationsBuilder().setName("lan");
        lan.getSpecBuilder().getDriverConfigBuilder().setName("macvlan");
        real.put(Kind.NETWORK, lan.build());
        real.put(
                Kind.VOLUME,
                VolumeRecord.newBuilder()
                        .setName("common")
                        .setKind(VolumeRecord.Kind.SHARED)
                        .build());
        addService(
                "dns",
                service -> service.getSpecBuilder()
                        .getTaskBuilder()
                        .addNetworksBuilder()
                        .setTarget("lan"));
        addService("nas", service -> onDevice(mount(service, "films"), "nfs"));
        addService("wiki", service -> mount(service, "common"));
        addService("player", service -> onDevice(mount(service, "films").setReadonly(true), "nfs"));
        addService("cache", service -> onDevice(mount(service, "memory"), "tmpfs"));
        addService("db", service -> mount(service, "local"));

        ClusterState state = isolated();

        assertThat(state.services().values())
                .filteredOn(service -> service.getSpec()
                        .getTask()
                        .getPlacement()
                        .getConstraintsList()
                        .contains(Rehearsal.CONSTRAINT))
                .extracting(Service::getId)
                .containsExactlyInAnyOrder("dns", "nas", "wiki");
        assertThat(state.tasks().values())
                .extracting(Task::getId)
                .containsExactlyInAnyOrder("t1", "player", "cache", "db");
        assertThat(RehearsalState.describe(real.state()))
                .endsWith(
                        "keep the tasks of service dns pending, because the real cluster uses its address in network lan",
                        "keep the tasks of service nas pending, because the real cluster uses the storage at /data",
                        "keep the tasks of service wiki pending, because the real cluster uses shared volume common");
        assertThat(RehearsalFindings.of(state, state).getFirst().details())
                .filteredOn(line -> line.contains("stays pending"))
                .hasSize(3);
    }

    @Test
    void doesNotRepeatAScheduledRunThatTheBackupCaught() {
        addService("sync", job -> job.getScheduleBuilder().addRunsBuilder().setState(JobRun.State.RUNNING));
        ClusterState state = isolated();
        assertThat(JobRuns.isActive(requireNonNull(state.services().get("sync"))))
                .isFalse();
        assertThat(state.tasksOfService("sync")).isEmpty();
    }
}
