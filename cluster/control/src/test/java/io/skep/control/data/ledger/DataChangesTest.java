package io.skep.control.data.ledger;

import static io.skep.control.data.ledger.StackCluster.spec;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.store.ClusterState;
import io.skep.wire.Mount;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.VolumeSurvey;
import java.util.List;
import java.util.stream.Stream;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Checks which changes of a stack leave the data on node b behind, and the commands that carry it over. */
final class DataChangesTest {
    private final StackCluster stack = new StackCluster();

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            shop_one | shop_db  | shop_two | run: skep volume rename shop_one shop_two
            shop_one | shop_sql | shop_two | this service's earlier name, run: skep volume rename shop_one shop_two
            shop_one | mall_db  | mall_one | skep volume rename shop_one mall_one
            shop_one | shop_db  | /srv/a b | skep service scale shop_db=0; skep volume export shop_one '/srv/a b' --node b --replace
            /srv/one | shop_db  | shop_two | skep service scale shop_db=0; skep volume import shop_two /srv/one --node b
            /srv/one | shop_db  | /srv/two | on node b: mkdir -p /srv && mv --backup=numbered -T /srv/one /srv/two
            """)
    void namesTheCommandAlsoAfterTheStackWasRemoved(String before, String service, String after, String command) {
        stack.deployOnB(spec("shop_db", 1, before));

        assertThat(messages(spec(service, 1, after))).singleElement().asString().endsWith(command);
        stack.remove("shop_db");
        assertThat(messages(spec(service, 1, after))).singleElement().asString().endsWith(command);
    }

    @Test
    void saysNothingWhileEachPathKeepsItsData() {
        stack.deployOnB(spec("shop_db", 1, "shop_one", "/srv/shop/more1"));
        ServiceSpec.Builder readOnly = spec("shop_db", 1, "shop_one", "/srv/shop//more1/");
        mount(readOnly, 0).setReadonly(true);
        ServiceSpec.Builder otherTarget = spec("shop_db", 1, "shop_one", "/srv/shop/more1");
        mount(otherTarget, 0).setTarget("/var/data");

        assertThat(messages(readOnly)).isEmpty();
        assertThat(messages(otherTarget)).isEmpty();
        assertThat(messages(spec("shop_sql", 1, "shop_one", "/srv/shop/more1"))).isEmpty();
        assertThat(messages(spec("shop_db", 1, "shop_one", "/srv/shop/more1"), spec("shop_new", 1, "shop_two")))
                .isEmpty();
        assertThat(messages(spec("blog_db", 1, "blog_posts"))).isEmpty();
    }

    @Test
    void anUnrelatedProjectWithTheSameNamesIsNoRenamedOne() {
        stack.deployOnB(spec("shop_db", 1, "shop_one"));
        stack.deployOnB(spec("shop_app", 1));
        ServiceSpec.Builder otherImage = spec("blog_app", 1);
        otherImage.getTaskBuilder().getContainerBuilder().setImage("ghost:5");
        ServiceSpec.Builder otherPassword = spec("blog_db", 1, "blog_one");
        otherPassword.getTaskBuilder().getContainerBuilder().addEnv("PASSWORD=other");

        assertThat(messages(spec("blog_db", 1, "blog_one"), spec("blog_app", 1)))
                .hasSize(1);
        assertThat(messages(spec("blog_db", 1, "blog_one"), otherImage)).isEmpty();
        assertThat(messages(otherPassword, spec("blog_app", 1))).isEmpty();
        assertThat(messages(spec("blog_db", 1, "blog_one"), spec("blog_web", 1)))
                .isEmpty();
    }

    @Test
    void aMountThatIsDroppedOrCoveredLeavesItsData() {
        stack.deployOnB(spec("shop_db", 1, "shop_one"));
        ServiceSpec.Builder covering = spec("shop_db", 1, "shop_one", "shop_uploads");
        mount(covering, 1).setTarget("/data/uploads");

        assertThat(messages(spec("shop_db", 1)))
                .containsExactly("/data of service shop_db leaves its data behind in volume shop_one on node b. To keep"
                        + " using the data, mount volume shop_one there again");
        assertThat(messages(covering)).singleElement().asString().contains("uploads of volume shop_one");
    }

    @Test
    void aVolumeThatAnotherServiceKeepsIsCopied() {
        stack.deployOnB(spec("shop_db", 1, "shop_one"));

        assertThat(messages(spec("shop_db", 1, "shop_two"), spec("shop_web", 1, "shop_one")))
                .singleElement()
                .asString()
                .contains("skep volume export shop_one", "skep volume import shop_two");
    }

    @Test
    void aNewHostPathIsCreatedOnTheNodeThatHasTheEarlierData() {
        stack.deployOnB(spec("shop_db", 1, "shop_one"));
        stack.remove("shop_db");
        ServiceSpec.Builder bound = spec("shop_db", 1, "/srv/new");
        bound.getAnnotationsBuilder()
                .putLabels(SkepLabel.BINDS.key(), MountLabels.LOCATE)
                .putLabels(SkepLabel.BINDS_CREATE.key(), "/srv/new");
        VolumeSurvey.Builder survey = VolumeSurvey.newBuilder();
        List.of("a", "b", "c").forEach(node -> survey.addPaths(StackCluster.answer("/srv/new", node)));
        stack.deploy(bound, survey);

        assertThat(stack.nodes("shop_db")).containsExactly("b");
    }

    private static Mount.Builder mount(ServiceSpec.Builder spec, int index) {
        return spec.getTaskBuilder().getContainerBuilder().getMountsBuilder(index);
    }

    private List<String> messages(ServiceSpec.Builder... specs) {
        ClusterState state = stack.cluster.state();
        List<Service> services = Stream.of(specs)
                .map(spec -> Service.newBuilder().setSpec(spec).build())
                .toList();
        return DataChanges.ofStack(state, state, services).stream()
                .map(change -> DataAdvice.message(state, change, false))
                .toList();
    }
}
