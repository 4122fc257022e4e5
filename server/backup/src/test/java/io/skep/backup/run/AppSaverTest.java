package io.skep.backup.run;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.backup.app.AppCoverage;
import io.skep.backup.app.AppSaver;
import io.skep.backup.restic.Restic;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.restic.ResticSnapshot;
import io.skep.backup.state.BackupFixtures;
import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.store.Kind;
import io.skep.wire.AppBackup;
import io.skep.wire.BackupRepository;
import io.skep.wire.Node;
import io.skep.wire.RegistryImage;
import io.skep.wire.Service;
import io.skep.wire.Task;
import java.io.IOException;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** Which images and files get into a real repository. */
@Tag("slow")
final class AppSaverTest {
    private static final String DIGEST = "sha256:" + "a".repeat(64);

    private final FakeBackupCluster cluster = new FakeBackupCluster(BackupFixtures.STATE);
    private final FakeAppNodes nodes = new FakeAppNodes();
    private final Path directory;
    private final Restic restic;
    private List<ResticSnapshot> snapshots = List.of();

    AppSaverTest(@TempDir Path directory) throws IOException {
        this.directory = directory;
        restic = new Restic(
                BackupRepository.newBuilder()
                        .setLocation(directory + "/repository")
                        .setPassword("secret")
                        .build(),
                ResticDirectories.of(directory, directory));
        nodes.digest = DIGEST;
        cluster.change(transaction -> BackupFixtures.STATE.nodes().values().forEach(node -> {
            Node.Builder current = node.toBuilder();
            current.getDescriptionBuilder()
                    .setFeatureLevel(SupportedReleases.LEVEL)
                    .getEngineBuilder()
                    .putLabels(SkepLabel.VERSION.key(), "1");
            transaction.put(Kind.NODE, current.build());
        }));
        cluster.changeCluster(each -> each.getAccessBuilder().setEnabled(true));
    }

    private AppBackup save(String image, Map<String, String> labels) throws InterruptedException {
        Service.Builder service = Service.newBuilder().setId("s");
        service.getSpecBuilder()
                .getAnnotationsBuilder()
                .setName("shop_web")
                .putLabels(StackLabels.NAMESPACE, "shop")
                .putAllLabels(labels);
        service.getSpecBuilder().getTaskBuilder().getContainerBuilder().setImage(image);
        cluster.change(transaction -> {
            transaction.put(Kind.SERVICE, service.build());
            transaction.put(
                    Kind.TASK,
                    Task.newBuilder()
                            .setId("t")
                            .setServiceId("s")
                            .setNodeId("pi")
                            .build());
        });
        List<AppBackup> apps = new AppSaver(cluster.read(), nodes, restic, snapshots, directory).run();
        cluster.changeCluster(each -> each.getBackupsBuilder().clearApps().addAllApps(apps));
        return apps.getFirst();
    }

    private boolean canStart() {
        return AppCoverage.of(cluster.read(), List.of()).getFirst().canStart();
    }

    @Test
    void savesAnImageOnceAndKeepsItWhileItsNodeIsDown() throws Exception {
        restic.init();
        nodes.holders.add("pi");
        nodes.fails = true;
        assertThat(save("web@" + DIGEST, Map.of()).getOmissions(0).getText()).contains("lost the connection");
        assertThat(canStart()).isFalse();

        nodes.fails = false;
        AppBackup saved = save("web@" + DIGEST, Map.of());
        assertThat(saved.getImages(0).getTagged()).as("a worker's tag").isFalse();
        snapshots = restic.snapshots();
        assertThat(snapshots).extracting(ResticSnapshot::tag).containsExactly("app-image=" + DIGEST);

        assertThat(save("web@" + DIGEST, Map.of())).isEqualTo(saved);
        nodes.holders.clear();
        assertThat(save("web@" + DIGEST, Map.of())).isEqualTo(saved);
        assertThat(nodes.exports).isEqualTo(2);
        assertThat(canStart()).isTrue();
    }

    @Test
    void anUntrustedWorkerDoesNotDecideWhatANameStandsFor() throws Exception {
        nodes.holders.add("pi");
        for (String image : List.of("web:1", "web@sha256:" + "b".repeat(64))) {
            assertThat(save(image, Map.of()).getImagesList()).isEmpty();
            assertThat(canStart()).isFalse();
        }
        assertThat(nodes.exports).isZero();
    }

    @Test
    void leavesOutOnlyWhatTheClusterRegistryHas() throws Exception {
        for (String name : List.of("shop/web:1", "shop/web@" + DIGEST)) {
            cluster.change(transaction -> transaction.put(
                    Kind.REGISTRY_IMAGE, RegistryImage.newBuilder().setId(name).build()));
        }
        for (String version : List.of(":1", "@" + DIGEST, ":2@" + DIGEST)) {
            assertThat(save("localhost:5000/shop/web" + version, Map.of()).getOmissionsList())
                    .as(version)
                    .isEmpty();
        }
        restic.init();
        nodes.holders.add("oak");
        nodes.pullable = true;
        assertThat(save("nginx:1", Map.of()).getImagesList()).hasSize(1);
        assertThat(canStart()).isTrue();
    }

    @Test
    void anEmptyDirectoryDoesNotReplaceTheSavedOne() throws Exception {
        cluster.changeCluster(each -> each.getBackupsBuilder()
                .addAppsBuilder()
                .setName("shop")
                .getDirectoryBuilder()
                .setNodeId("lost"));
        AppBackup app = save(
                "web:1", Map.of(SkepLabel.PROJECT_NODE.key(), "oak", SkepLabel.PROJECT_DIRECTORY.key(), "/srv/shop"));
        assertThat(app.getDirectory().getNodeId()).isEqualTo("lost");
        assertThat(app.getOmissionsList().getLast().getText()).contains("oak has none in /srv/shop");
    }
}
