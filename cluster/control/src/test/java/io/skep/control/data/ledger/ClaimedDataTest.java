package io.skep.control.data.ledger;

import static io.skep.control.data.ledger.StackCluster.PATH;
import static io.skep.control.data.ledger.StackCluster.VOLUME;
import static io.skep.control.data.ledger.StackCluster.spec;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.SkepLabel;
import io.skep.store.Kind;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import java.util.List;
import java.util.function.Consumer;
import org.junit.jupiter.api.Test;

/** Checks which nodes keep Docker Compose away from which data. */
final class ClaimedDataTest {
    private static final String DB = "shop_db";

    private final StackCluster stack = new StackCluster();

    private List<String> claims(String nodeId) {
        return new ClaimedData(stack.cluster.state())
                .on(nodeId).getClaimsList().stream()
                        .map(claim -> claim.getStack() + " " + claim.getService() + " " + claim.getSourcesList())
                        .toList();
    }

    private void change(Consumer<Service.Builder> edit) {
        Service.Builder service = stack.service(DB).toBuilder();
        edit.accept(service);
        stack.cluster.change(transaction -> transaction.put(Kind.SERVICE, service.build()));
        stack.settle();
    }

    @Test
    void serviceClaimsItsDataWhereItIsUntilItIsDownOrRemoved() {
        stack.deployOnB(spec(DB, 1, VOLUME, PATH, "/var/run/docker.sock"));
        assertThat(claims("a")).isEmpty();
        change(service -> service.setStopped(true));
        assertThat(claims("b")).containsExactly("shop db [/srv/shop, shop_data]");

        change(service -> service.setDown(true));
        assertThat(claims("b")).isEmpty();
        change(service -> service.setDown(false));
        assertThat(claims("b")).hasSize(1);
        stack.remove(DB);
        assertThat(claims("b")).isEmpty();
    }

    @Test
    void theNodeWithTheProjectsDirectoryKnowsAServiceWithoutData() {
        stack.deployOnB(spec(DB, 1));
        assertThat(claims("b")).isEmpty();
        change(service -> service.getSpecBuilder()
                .getAnnotationsBuilder()
                .putLabels(SkepLabel.PROJECT_DIRECTORY.key(), "/srv/shop")
                .putLabels(SkepLabel.PROJECT_NODE.key(), "b"));

        assertThat(claims("a")).isEmpty();
        assertThat(claims("b")).containsExactly("shop db []");
    }

    @Test
    void dataOnAFileServerOrWithoutAPlaceIsClaimedOnEachNode() {
        ServiceSpec.Builder spec = spec(DB, 1, "shop_nfs", VOLUME);
        spec.getTaskBuilder()
                .getContainerBuilder()
                .getMountsBuilder(0)
                .getVolumeOptionsBuilder()
                .getDriverConfigBuilder()
                .putOptions("type", "nfs")
                .putOptions("device", ":/shop");
        stack.deployOnB(spec);
        stack.deploy(spec("blog_db", 0, "blog_data"));

        assertThat(claims("a")).containsExactly("blog db [blog_data]", "shop db [shop_nfs]");
    }
}
