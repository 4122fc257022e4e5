package io.skep.control.data.ledger;

import static io.skep.control.data.ledger.StackCluster.spec;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.SkepLabel;
import io.skep.control.data.bind.ProjectPlacement;
import io.skep.store.ClusterState;
import io.skep.wire.Command;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.Node;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.UpdateServiceRequest;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks how the leader treats a stack whose project is /srv/shop on node b. The scheduler would prefer node a. */
final class ProjectPathsTest {
    private static final String DB = "shop_db";
    private static final String PATH = "/srv/shop/db";

    private final StackCluster stack = new StackCluster();

    @ParameterizedTest
    @ValueSource(booleans = {false, true})
    void aDrainLeavesThePathOnItsNode(boolean managed) {
        ServiceSpec.Builder spec = inPlace(spec(DB, 1, PATH));
        if (!managed) {
            spec.getAnnotationsBuilder().removeLabels(SkepLabel.DATA_MOUNTS.key());
        }
        stack.deploy(spec);
        assertThat(stack.nodes(DB)).containsExactly("b");

        stack.cluster.setAvailability("b", Availability.DRAIN);
        stack.settle();
        assertThat(stack.nodes(DB)).isEmpty();
        assertThat(stack.reason(DB)).contains("node b");

        stack.cluster.setAvailability("b", Availability.ACTIVE);
        stack.settle();
        assertThat(stack.nodes(DB)).containsExactly("b");
    }

    @Test
    void anotherClientKeepsTheFormOrIsRejected() {
        stack.deploy(inPlace(spec(DB, 1, PATH)));
        ServiceSpec before = stack.service(DB).getSpec();

        assertThat(stack.cluster.rejection(Command.newBuilder()
                        .setUpdateService(UpdateServiceRequest.newBuilder()
                                .setServiceId(stack.service(DB).getId())
                                .setServiceVersion(stack.service(DB).getMeta().getVersion())
                                .setSpec(spec(DB, 1, PATH)))))
                .isNull();
        assertThat(stack.service(DB).getSpec()).isEqualTo(before);

        stack.remove(DB);
        ServiceSpec.Builder shipped = spec(DB, 1, "shop_db-1234");
        shipped.getTaskBuilder()
                .getContainerBuilder()
                .getMountsBuilder(0)
                .getVolumeOptionsBuilder()
                .putLabels(SkepLabel.FILES.key(), "sha256:" + "0".repeat(64));
        assertThat(rejection(shipped)).contains("has its data in /srv/shop/db on node b");
        assertThat(rejection(spec(DB, 1, "/home/anna/shop/db"))).contains("has its data in /srv/shop/db on node b");
        assertThat(rejection(spec(DB, 1, "shop_rows"))).isNull();
    }

    @Test
    void aServiceThatCannotRunThereIsRejected() {
        ServiceSpec.Builder constrained = inPlace(spec(DB, 1, PATH));
        constrained.getTaskBuilder().getPlacementBuilder().addConstraints("node.hostname==a");
        assertThat(rejection(constrained)).contains("is on node b, which the service's constraints exclude");

        ServiceSpec.Builder other = spec("shop_web", 1, "shop_files");
        other.getAnnotationsBuilder().putLabels(SkepLabel.VOLUMES.key(), "keep");
        stack.deploy(other);
        assertThat(rejection(inPlace(spec(DB, 1, PATH, "shop_files")))).endsWith("skep volume move shop_files --to b");
    }

    @Test
    void aVolumeOfAnotherServiceStartsThereToo() {
        ServiceSpec.Builder other = inPlace(spec("shop_web", 1, "shop_files"));
        other.getAnnotationsBuilder()
                .putLabels(SkepLabel.VOLUMES.key(), "keep")
                .removeLabels(SkepLabel.PROJECT_MOUNTS.key())
                .removeLabels(SkepLabel.DATA_MOUNTS.key());
        other.getTaskBuilder().getContainerBuilder().getMountsBuilder(0).clearBindOptions();
        stack.deploy(other);

        assertThat(stack.nodes("shop_web")).containsExactly("b");
    }

    @Test
    void aReadOnlyPathThatPreventsAMoveCanBeShipped() {
        ServiceSpec.Builder spec = inPlace(spec(DB, 1, PATH));
        spec.getAnnotationsBuilder().removeLabels(SkepLabel.DATA_MOUNTS.key());
        assertThat(moveRejection(spec)).endsWith("stays on its node");

        spec.getTaskBuilder().getContainerBuilder().getMountsBuilder(0).setReadonly(true);
        assertThat(moveRejection(spec)).endsWith("in /srv/shop: skep compose up -d --overwrite ./db");
    }

    private static @Nullable String moveRejection(ServiceSpec.Builder spec) {
        Task task = Task.newBuilder()
                .setSpec(spec.getTask())
                .setServiceAnnotations(spec.getAnnotations())
                .build();
        return new ProjectPlacement(ClusterState.empty(), task)
                .rejection(Node.newBuilder().setId("a").build());
    }

    private @Nullable String rejection(ServiceSpec.Builder spec) {
        return stack.cluster.rejection(Command.newBuilder()
                .setCreateService(CreateServiceRequest.newBuilder().setSpec(spec)));
    }

    private static ServiceSpec.Builder inPlace(ServiceSpec.Builder spec) {
        spec.getAnnotationsBuilder()
                .putLabels(SkepLabel.PROJECT_DIRECTORY.key(), "/srv/shop")
                .putLabels(SkepLabel.PROJECT_NODE.key(), "b")
                .putLabels(SkepLabel.PROJECT_MOUNTS.key(), "/data")
                .putLabels(SkepLabel.DATA_MOUNTS.key(), "/data");
        spec.getTaskBuilder()
                .getContainerBuilder()
                .getMountsBuilder(0)
                .getBindOptionsBuilder()
                .setCreatemountpoint(true);
        return spec;
    }
}
