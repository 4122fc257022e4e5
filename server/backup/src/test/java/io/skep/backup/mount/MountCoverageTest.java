package io.skep.backup.mount;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.Hint;
import io.skep.apitypes.json.JsonEnums;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.AnonymousVolume;
import io.skep.wire.BackupSettings;
import io.skep.wire.Cluster;
import io.skep.wire.ClusterBackups;
import io.skep.wire.Mount;
import io.skep.wire.Service;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.List;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;

/** The service db has one task, and the cluster has a repository and the pinned volume data. */
final class MountCoverageTest {
    private final Service.Builder service = Service.newBuilder().setId("db-id");
    private final Task.Builder task =
            Task.newBuilder().setId("task").setServiceId("db-id").setSlot(1).setNodeId("a");
    private final VolumeRecord.Builder volume =
            VolumeRecord.newBuilder().setName("data").setData(VolumeRecord.Data.ESTABLISHED);

    @BeforeEach
    void describeService() {
        service.getSpecBuilder().getAnnotationsBuilder().setName("db");
        service.getSpecBuilder().getReplicatedBuilder().setReplicas(1);
        service.getSpecBuilder().getTaskBuilder().getContainerBuilder().setImage("db:1");
        task.setDesiredState(TaskState.RUNNING).getStatusBuilder().setState(TaskState.RUNNING);
        task.setSpec(service.getSpec().getTask());
    }

    private Mount.Builder mount(Mount.Type type, String source, String target) {
        return service.getSpecBuilder()
                .getTaskBuilder()
                .getContainerBuilder()
                .addMountsBuilder()
                .setType(type)
                .setSource(source)
                .setTarget(target);
    }

    private void reportAnonymous(String target) {
        task.getStatusBuilder()
                .getContainerBuilder()
                .addAnonymousVolumes(
                        AnonymousVolume.newBuilder().setTarget(target).setName("0123"));
    }

    private void label(String name, String value) {
        service.getSpecBuilder().getAnnotationsBuilder().putLabels(name, value);
    }

    private ClusterState state() {
        Transaction transaction = new Transaction(ClusterState.empty(), Instant.EPOCH);
        transaction.put(
                Kind.CLUSTER,
                Cluster.newBuilder()
                        .setId("c")
                        .setBackups(ClusterBackups.newBuilder()
                                .addUnpinnedVolumes("former")
                                .setSettings(BackupSettings.getDefaultInstance()))
                        .build());
        transaction.put(Kind.SERVICE, service.build());
        transaction.put(Kind.TASK, task.build());
        transaction.put(Kind.VOLUME, volume.build());
        return transaction.commit();
    }

    private List<String> rows() {
        return MountCoverage.of(state()).stream()
                .map(mount -> mount.target() + " " + JsonEnums.name(mount.protection()))
                .toList();
    }

    @Test
    void listsEachMountOnce() {
        volume.getLastBackupBuilder().setSnapshot("0123abcd");
        mount(Mount.Type.VOLUME, "data", "/pinned");
        mount(Mount.Type.VOLUME, "local", "/unpinned");
        mount(Mount.Type.VOLUME, "x-{{.Node.ID}}", "/per-node");
        mount(Mount.Type.VOLUME, "nfs", "/nfs")
                .getVolumeOptionsBuilder()
                .getDriverConfigBuilder()
                .putOptions("device", ":/export");
        mount(Mount.Type.VOLUME, "cache", "/cache").getVolumeOptionsBuilder().putLabels("io.skep.volume", "ephemeral");
        mount(Mount.Type.VOLUME, "", "/anonymous/");
        mount(Mount.Type.TMPFS, "", "/tmp");
        mount(Mount.Type.BIND, "/srv/data", "/bind");
        mount(Mount.Type.BIND, "/run/media/disk", "/disk");
        mount(Mount.Type.BIND, "/srv/music", "/music").setReadonly(true);
        mount(Mount.Type.BIND, "/var/run/docker.sock", "/socket");
        mount(Mount.Type.BIND, "/etc/localtime", "/time");
        reportAnonymous("/anonymous");
        reportAnonymous("/image");

        assertThat(rows())
                .containsExactly(
                        "/pinned backed up",
                        "/unpinned unprotected",
                        "/per-node unprotected",
                        "/nfs unprotected",
                        "/cache disposable",
                        "/anonymous/ unprotected",
                        "/tmp disposable",
                        "/bind unprotected",
                        "/disk unprotected",
                        "/music not data",
                        "/socket not data",
                        "/time not data",
                        "/image unprotected");
    }

    @Test
    void aVolumeIsUnprotectedUntilItsFirstBackup() {
        mount(Mount.Type.VOLUME, "data", "/data");
        label("io.skep.backup.disposable", "/data");
        assertThat(MountCoverage.of(state()).getFirst().hints())
                .extracting(Hint::command)
                .containsExactly("skep backup run data");
    }

    @Test
    void aVolumeThatLeftTheBackupsIsUnprotectedUntilItIsDeclaredDisposable() {
        mount(Mount.Type.VOLUME, "former", "/data").getVolumeOptionsBuilder().putLabels("io.skep.volume", "ephemeral");
        assertThat(rows()).containsExactly("/data unprotected");
        label("io.skep.backup.disposable", "/data");
        assertThat(rows()).containsExactly("/data disposable");
    }

    @Test
    void theHintAddsToTheDisposableTargets() {
        mount(Mount.Type.BIND, "/srv/a", "/a");
        mount(Mount.Type.BIND, "/srv/b", "/b");
        label("io.skep.backup.disposable", "/a/");

        assertThat(rows()).containsExactly("/a disposable", "/b unprotected");
        assertThat(MountCoverage.of(state()).getLast().hints().getLast().command())
                .contains("io.skep.backup.disposable=/a,/b");
    }

    @Test
    void dataThatIsBackedUpElsewhereIsNotDisposable() {
        mount(Mount.Type.BIND, "/srv/a", "/a");
        reportAnonymous("/image");
        assertThat(MountCoverage.of(state()).getFirst().hints())
                .filteredOn(hint -> hint.text().contains("elsewhere"))
                .extracting(Hint::command)
                .singleElement()
                .asString()
                .contains("io.skep.backup.elsewhere=/a");

        label("io.skep.backup.elsewhere", "/a/, /image");
        assertThat(rows()).containsExactly("/a backed up elsewhere", "/image backed up elsewhere");
        service.getSpecBuilder().getTaskBuilder().getContainerBuilder().setImage("db:2");
        assertThat(MountCoverage.discardedTargets(state(), service.build())).containsExactly("/image");
    }

    @Test
    void aListedVolumeOfTheImageIsBackedUpAndKept() {
        reportAnonymous("/image");
        assertThat(MountCoverage.of(state()).getFirst().hints().getFirst().command())
                .contains("io.skep.backup.mounts=/image");
        label("io.skep.backup.mounts", "/image");
        task.setServiceAnnotations(service.getSpec().getAnnotations());
        volume.setName("db.1.anonymous-image").getLastBackupBuilder().setSnapshot("0123abcd");
        service.getSpecBuilder().getTaskBuilder().getContainerBuilder().setImage("db:2");

        assertThat(rows()).containsExactly("/image backed up");
        assertThat(MountCoverage.updateWarnings(state(), service.build())).isEmpty();
    }

    @Test
    void anUpdateWarnsAboutTheImageVolumeThatItDiscards() {
        reportAnonymous("/image");
        assertThat(MountCoverage.updateWarnings(state(), service.build())).isEmpty();
        service.getSpecBuilder().getTaskBuilder().getContainerBuilder().setImage("db:2");
        assertThat(MountCoverage.updateWarnings(state(), service.build()))
                .singleElement()
                .asString()
                .contains("/image", "skep volume export 0123");
        assertThat(MountCoverage.discardedTargets(state(), service.build())).containsExactly("/image");
        label("io.skep.backup.mounts", "/image");
        assertThat(MountCoverage.discardedTargets(state(), service.build())).isEmpty();
        label("io.skep.backup.mounts", "");
        label("io.skep.backup.disposable", "/image");
        assertThat(MountCoverage.updateWarnings(state(), service.build())).isEmpty();
    }

    @Test
    void suggestsNoBackupOnWindows() {
        mount(Mount.Type.BIND, "C:\\data", "C:\\data");
        mount(Mount.Type.VOLUME, "", "C:\\anonymous");
        mount(Mount.Type.VOLUME, "data", "C:\\pinned");

        assertThat(MountCoverage.of(state())).hasSize(3).allSatisfy(mount -> {
            assertThat(mount.reason()).isEqualTo("Windows nodes have no backups");
            assertThat(mount.hints().toString()).doesNotContain("backup.mounts", "skep backup", "skep volume");
        });
        label("io.skep.backup.elsewhere", "C:\\data");
        assertThat(rows()).contains("C:\\data backed up elsewhere");
    }
}
