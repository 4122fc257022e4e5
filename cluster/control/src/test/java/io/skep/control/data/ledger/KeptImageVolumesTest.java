package io.skep.control.data.ledger;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.SkepLabel;
import io.skep.common.label.StackLabels;
import io.skep.control.data.mount.MountData;
import io.skep.control.data.node.VolumeOperations;
import io.skep.control.data.volume.AnonymousVolumes;
import io.skep.control.data.volume.KeptImageVolumes;
import io.skep.control.data.volume.RecordedMounts;
import io.skep.store.Kind;
import io.skep.wire.Command;
import io.skep.wire.DataRecord;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.VolumeOperation;
import io.skep.wire.VolumeReport;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** The image of shop_db declares the volume /data, which no Compose file mentions. */
final class KeptImageVolumesTest {
    private static final String DB = "shop_db";
    private static final String KEPT = "b shop_db.1.anonymous-data";

    private final StackCluster shop = new StackCluster();

    @Test
    void theSameFileFromAnotherClientRestartsNothingAndANewImageGetsTheData() {
        shop.deployOnB(fromSkep());
        String task = tasks().getFirst().getId();

        update(fromDocker());
        assertThat(tasks()).map(Task::getId).containsExactly(task);
        assertThat(KeptImageVolumes.warnings(
                        fromDocker().build(), shop.service(DB).getSpec()))
                .singleElement()
                .asString()
                .startsWith("service shop_db keeps the image's volume /data with its data");

        update(image(label(fromDocker(), SkepLabel.COMPOSE, "true"), "db:2"));
        assertThat(tasks()).map(Task::getId).doesNotContain(task);
        assertThat(volumes()).containsExactly(KEPT);

        submit(image(fromDocker(), "db:3"));
        assertThat(volumes()).containsExactly(KEPT);
    }

    @ParameterizedTest
    @ValueSource(strings = {"docker", "skep without the image", "recorded by 0.4"})
    void aRemovedServiceGetsItsVolumeBack(String kind) {
        shop.deployOnB(fromSkep());
        shop.remove(DB);
        if (kind.equals("recorded by 0.4")) {
            DataRecord.Builder data = RecordedMounts.records(shop.cluster.state()).getFirst().toBuilder();
            data.getUsesBuilder(0).clearImage();
            shop.cluster.change(transaction -> transaction.put(Kind.DATA, data.build()));
        }
        if (kind.startsWith("skep")) {
            submit(label(fromDocker(), SkepLabel.COMPOSE, "true"));
        } else {
            shop.deploy(fromDocker());
        }
        assertThat(volumes()).containsExactly(KEPT);
    }

    @Test
    void aVolumeThatASafeUpdateHasListedStays() {
        shop.deployOnB(label(fromDocker(), SkepLabel.BACKUP_MOUNTS, "/data"));
        update(image(fromDocker(), "db:2"));
        assertThat(volumes()).containsExactly(KEPT);
        shop.remove(DB);
        shop.deploy(fromDocker());
        assertThat(volumes()).containsExactly(KEPT);
    }

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void anAnonymousVolumeOfTheFileStaysForAsLongAsTheFileHasIt(boolean global) {
        ServiceSpec.Builder file = StackCluster.spec(DB, 1, "");
        if (global) {
            file.getGlobalBuilder();
            file.getTaskBuilder().getPlacementBuilder().addConstraints("node.id==b");
        }
        String kept = global ? "b shop_db.anonymous-data" : KEPT;
        shop.deployOnB(label(file.clone(), SkepLabel.VOLUMES, "keep"));
        update(image(file, "db:2"));
        assertThat(volumes()).containsExactly(kept);
        shop.remove(DB);
        shop.deploy(file);
        assertThat(volumes()).containsExactly(kept);
        shop.remove(DB);
        shop.deploy(fromDocker());
        assertThat(volumes()).isEmpty();
    }

    @ParameterizedTest
    @ValueSource(strings = {"disposable", "mount-rm", "image without it", "other mount", "other stack", "deleted"})
    void anOwnerCanDoWithoutIt(String how) {
        shop.deployOnB(fromSkep());
        switch (how) {
            case "disposable" -> update(label(fromDocker(), SkepLabel.BACKUP_DISPOSABLE, "/tmp, /data/"));
            case "mount-rm" -> update(fromDocker().setAnnotations(fromSkep().getAnnotations()));
            case "image without it" -> submit(image(label(fromDocker(), SkepLabel.COMPOSE, "true"), "db:2"));
            case "other mount" -> update(StackCluster.spec(DB, 1, StackCluster.VOLUME));
            default -> {
                shop.remove(DB);
                ServiceSpec.Builder again = fromDocker();
                if (how.equals("deleted")) {
                    assertThat(shop.forget("shop_db.1.anonymous-data")).isNull();
                } else {
                    again.getAnnotationsBuilder().putLabels(StackLabels.NAMESPACE, "other");
                }
                shop.deploy(again);
            }
        }
        assertThat(shop.service(DB).getSpec().getTask().getContainer().getMountsList())
                .noneMatch(mount -> MountData.of(mount).isKeepable());
    }

    private void update(ServiceSpec.Builder spec) {
        Command.Builder command = Command.newBuilder();
        command.getUpdateServiceBuilder()
                .setServiceId(shop.service(DB).getId())
                .setServiceVersion(shop.service(DB).getMeta().getVersion())
                .setSpec(spec);
        run(command);
    }

    private void submit(ServiceSpec.Builder spec) {
        Command.Builder command = Command.newBuilder();
        command.getChangeStackUpdateBuilder()
                .setStack("shop")
                .getStartBuilder()
                .setPlain(true)
                .addServices(spec);
        run(command);
        // The nodes pull the new image first.
        for (VolumeOperation pull : Stream.of("a", "b")
                .flatMap(id -> VolumeOperations.ofNode(shop.cluster.state(), id).stream())
                .toList()) {
            run(Command.newBuilder()
                    .setReportVolume(VolumeReport.newBuilder()
                            .setNodeId(pull.getNodeId())
                            .setStack(pull.getStack())
                            .setOperationId(pull.getId())
                            .setState(VolumeReport.State.SUCCEEDED)));
        }
    }

    private void run(Command.Builder command) {
        assertThat(shop.cluster.rejection(command)).isNull();
        shop.settle();
    }

    private List<Task> tasks() {
        return shop.cluster.running(shop.service(DB).getId());
    }

    /** Returns "NODE VOLUME" for each mount that a node receives. */
    private List<String> volumes() {
        return tasks().stream()
                .flatMap(task -> AnonymousVolumes.named(task).getSpec().getContainer().getMountsList().stream()
                        .map(mount -> task.getNodeId() + " " + mount.getSource()))
                .toList();
    }

    private static ServiceSpec.Builder fromDocker() {
        return StackCluster.spec(DB, 1);
    }

    private static ServiceSpec.Builder fromSkep() {
        ServiceSpec.Builder spec = StackCluster.spec(DB, 1, "");
        spec.getTaskBuilder()
                .getContainerBuilder()
                .getMountsBuilder(0)
                .getVolumeOptionsBuilder()
                .putLabels(StackLabels.NAMESPACE, "shop");
        return label(label(spec, SkepLabel.VOLUMES, "keep"), SkepLabel.COMPOSE, "true");
    }

    private static ServiceSpec.Builder label(ServiceSpec.Builder spec, SkepLabel label, String value) {
        spec.getAnnotationsBuilder().putLabels(label.key(), value);
        return spec;
    }

    private static ServiceSpec.Builder image(ServiceSpec.Builder spec, String image) {
        spec.getTaskBuilder().getContainerBuilder().setImage(image);
        return spec;
    }
}
