package io.skep.control.data.ledger;

import static io.skep.control.data.ledger.StackCluster.PATH;
import static io.skep.control.data.ledger.StackCluster.VOLUME;
import static io.skep.control.data.ledger.StackCluster.answer;
import static io.skep.control.data.ledger.StackCluster.spec;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.store.Kind;
import io.skep.wire.Command;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.NodeSpec.Availability;
import io.skep.wire.PortConfig;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.VolumeSurvey;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks that a stack's tasks get their data again, wait for it, or are reported as running without it. */
final class DataPlacementTest {
    private static final String DB = "shop_db";

    private final StackCluster stack = new StackCluster();
    private final TestCluster cluster = stack.cluster;

    /** Adds the labels of {@code skep stack deploy}. */
    private static ServiceSpec.Builder bySkep(ServiceSpec.Builder spec) {
        spec.getAnnotationsBuilder()
                .putLabels(SkepLabel.VOLUMES.key(), MountLabels.KEEP)
                .putLabels(SkepLabel.BINDS.key(), MountLabels.LOCATE)
                .putLabels(SkepLabel.BINDS_CREATE.key(), PATH);
        return spec;
    }

    /** Only a answers, and it has nothing. */
    private static VolumeSurvey.Builder emptyManager() {
        return VolumeSurvey.newBuilder().addNodeIds("a").addPaths(answer(PATH, "a"));
    }

    private void leaveOnB(String... sources) {
        stack.deployOnB(spec(DB, 1, sources));
        stack.remove(DB);
    }

    @ParameterizedTest
    @CsvSource({"shop_data, false", "shop_data, true", "/srv/shop, false", "/srv/shop, true"})
    void aDeploymentWaitsForTheNodeThatHasItsData(String source, boolean skep) {
        leaveOnB(source);
        stack.setUp("b", false);
        cluster.changeLeader();

        stack.deploy(skep ? bySkep(spec(DB, 1, source)) : spec(DB, 1, source), emptyManager());
        assertThat(stack.nodes(DB)).isEmpty();
        assertThat(stack.reason(DB)).contains(source, "node b, which is down", "(skep volume release " + source + ")");

        stack.setUp("b", true);
        assertThat(stack.nodes(DB)).containsExactly("b");
        assertThat(stack.findings()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"shop_data, false", "shop_data, true", "/srv/shop, false", "/srv/shop, true"})
    void aReleaseStartsEmptyAndTheReturningCopyGetsANotice(String source, boolean skep) {
        leaveOnB(source);
        stack.setUp("b", false);
        stack.deploy(skep ? bySkep(spec(DB, 1, source)) : spec(DB, 1, source), emptyManager());

        assertThat(stack.release(source)).isNull();
        List<String> nodes = stack.nodes(DB);
        assertThat(nodes).hasSize(1);
        assertThat(stack.findings()).isEmpty();

        stack.setUp("b", true);
        forceUpdate();
        assertThat(stack.nodes(DB)).isEqualTo(nodes);
        assertThat(stack.findings())
                .containsExactly("NOTICE " + source + ": node b has a second copy, which no task uses" + " -> "
                        + (source.equals(PATH) ? "skep volume rm " + source + " --node b" : ""));
    }

    @Test
    void oneReleaseNamesPinnedVolumesAndHostPaths() {
        String[] sources = {"shop_data", "shop_config", PATH};
        VolumeSurvey.Builder survey = emptyManager().addPaths(answer(PATH, "b"));
        List.of("a", "c").forEach(id -> cluster.setAvailability(id, Availability.PAUSE));
        stack.deploy(bySkep(spec(DB, 1, sources)), survey);
        cluster.setAvailability("a", Availability.ACTIVE);
        stack.remove(DB);
        stack.setUp("b", false);

        stack.deploy(bySkep(spec(DB, 1, sources)), emptyManager());
        assertThat(stack.reason(DB))
                .contains("is pinned to node b", "(skep volume release shop_data shop_config /srv/shop)");

        for (String source : sources) {
            assertThat(stack.release(source)).isNull();
        }
        assertThat(stack.nodes(DB)).containsExactly("a");
    }

    private void forceUpdate() {
        cluster.update(
                stack.service(DB).getId(),
                spec -> spec.getTaskBuilder().setForceUpdate(spec.getTask().getForceUpdate() + 1));
        stack.settle();
    }

    @Test
    void aReleaseAlsoEndsTheWaitForAPathThatSkepHasCreated() {
        stack.cluster.setAvailability("a", Availability.PAUSE);
        stack.cluster.setAvailability("c", Availability.PAUSE);
        stack.deploy(bySkep(spec(DB, 1, PATH)), emptyManager().addPaths(answer(PATH, "b")));
        stack.cluster.setAvailability("a", Availability.ACTIVE);
        stack.setUp("b", false);
        assertThat(stack.reason(DB)).contains("was created on node b");

        assertThat(stack.release(PATH)).isNull();
        assertThat(stack.nodes(DB)).containsExactly("a");
    }

    @ParameterizedTest
    @ValueSource(strings = {"is drained", "is paused", "was removed from the swarm"})
    void oneCommandReleasesAllThatATaskWaitsFor(String why) {
        leaveOnB(VOLUME, PATH);
        switch (why) {
            case "is drained" -> cluster.setAvailability("b", Availability.DRAIN);
            case "is paused" -> cluster.setAvailability("b", Availability.PAUSE);
            default -> cluster.change(transaction -> transaction.remove(Kind.NODE, "b"));
        }
        stack.deploy(spec(DB, 1, VOLUME, PATH));
        assertThat(stack.reason(DB))
                .startsWith("volume shop_data has its data on node b, which " + why)
                .endsWith("start without that data (skep volume release shop_data /srv/shop)");
        assertThat(stack.warnings(DB)).containsExactly("the task waits: " + stack.reason(DB));

        assertThat(stack.release(VOLUME)).isNull();
        assertThat(stack.nodes(DB)).isEmpty();
        assertThat(stack.release(PATH)).isNull();
        assertThat(stack.nodes(DB)).hasSize(1);
        assertThat(stack.findings()).noneMatch(finding -> finding.startsWith("WARNING"));
    }

    @Test
    void aVolumeIsPinnedToItsNodeEvenAfterThatWasRemoved() {
        leaveOnB(VOLUME);
        cluster.change(transaction -> transaction.remove(Kind.NODE, "b"));
        stack.deploy(bySkep(spec(DB, 1, VOLUME)), emptyManager());
        assertThat(stack.reason(DB)).contains("pinned to node b, which was removed from the swarm");

        assertThat(stack.release(VOLUME)).isNull();
        assertThat(stack.nodes(DB)).hasSize(1);
    }

    @ParameterizedTest
    @CsvSource({"a, b", "rejoined, rejoined"})
    void onlyANodeThatJoinedLaterStandsInForARemovedOne(String holder, String owner) {
        leaveOnB(VOLUME);
        cluster.change(transaction -> {
            transaction.remove(Kind.NODE, "b");
            transaction.put(Kind.NODE, ControlFixtures.node("rejoined").build());
        });
        VolumeSurvey.Builder survey = emptyManager();
        survey.addCopiesBuilder().setName(VOLUME).setNodeId(holder);
        stack.deploy(bySkep(spec(DB, 1, VOLUME)), survey);
        assertThat(Objects.requireNonNull(cluster.state().volumes().get(VOLUME)).getNodeId())
                .isEqualTo(owner);
    }

    @Test
    void pinningPrefersTheLatestCopyToAnAbandonedOne() {
        leaveOnB(VOLUME);
        stack.setUp("b", false);
        VolumeSurvey.Builder survey = emptyManager();
        survey.addCopiesBuilder().setName(VOLUME).setNodeId("a");
        stack.deploy(bySkep(spec(DB, 1, VOLUME)), survey);
        assertThat(stack.reason(DB)).contains("pinned to node b, which is down");
    }

    @ParameterizedTest
    @ValueSource(strings = {"shop_postgres", "store_db"})
    void aRenamedServiceOrStackFindsTheSameData(String name) {
        leaveOnB(PATH);
        stack.setUp("b", false);
        stack.deploy(spec(name, 1, PATH));
        assertThat(stack.nodes(name)).isEmpty();

        stack.setUp("b", true);
        assertThat(stack.nodes(name)).containsExactly("b");
    }

    @Test
    void aServiceThatHasToRunBesideTheDataWaitsToo() {
        leaveOnB(PATH);
        stack.setUp("b", false);
        ServiceSpec.Builder vpn = bySkep(spec("shop_vpn", 1));
        vpn.getAnnotationsBuilder().putLabels(SkepLabel.BINDS_NEAR.key(), PATH);
        stack.deploy(vpn, emptyManager());
        assertThat(stack.reason("shop_vpn")).startsWith("host path /srv/shop has its data on node b");
    }

    @Test
    void scalingUpFromZeroWaits() {
        stack.deployOnB(spec(DB, 1, VOLUME));
        cluster.scale(stack.service(DB).getId(), 0);
        stack.settle();
        assertThat(stack.findings()).isEmpty();
        stack.setUp("b", false);

        cluster.scale(stack.service(DB).getId(), 1);
        stack.settle();
        assertThat(stack.reason(DB)).contains("node b, which is down");
    }

    @Test
    void anUpdateStaysWithItsDataAlthoughThePreviousTaskHoldsThePort() {
        ServiceSpec.Builder spec = spec(DB, 1, VOLUME);
        spec.getEndpointBuilder()
                .addPortsBuilder()
                .setPublishMode(PortConfig.PublishMode.HOST)
                .setPublishedPort(5432)
                .setTargetPort(5432);
        stack.deployOnB(spec);
        forceUpdate();
        assertThat(stack.nodes(DB)).containsExactly("b");
        assertThat(cluster.tasksOf(stack.service(DB).getId())).hasSize(2);
    }

    @Test
    void aRunningServiceFailsOverAsInSwarmAndIsReportedUntilThatIsAccepted() {
        stack.deployOnB(spec(DB, 1, VOLUME));
        assertThat(stack.release(VOLUME)).contains("is in use by service shop_db on node b; no task waits for it");
        stack.setUp("b", false);
        String warning = "WARNING shop_db: runs on node " + stack.nodes(DB).getFirst()
                + " without the data that /data had on node b -> skep volume release shop_data";
        assertThat(stack.findings()).containsExactly(warning);
        stack.setUp("b", true);
        assertThat(stack.findings()).containsExactly(warning);

        assertThat(stack.release(VOLUME)).isNull();
        assertThat(stack.findings()).singleElement().asString().contains("NOTICE", "node b has a second copy");
    }

    @Test
    void dataOnAFileServerIsOnEveryNode() {
        stack.deployOnB(spec(DB, 1, PATH));
        stack.setUp("b", false);
        stack.check(answer(PATH, stack.nodes(DB).getFirst()).setExists(true).setShared(true));
        assertThat(stack.findings()).isEmpty();

        String node = stack.nodes(DB).getFirst();
        stack.remove(DB);
        stack.setUp(node, false);
        stack.deploy(spec(DB, 1, PATH));
        assertThat(stack.nodes(DB)).hasSize(1);
        assertThat(stack.findings()).isEmpty();
    }

    @Test
    void aConstraintSendsTheTaskElsewhereWithAWarning() {
        leaveOnB(VOLUME);
        ServiceSpec.Builder spec = spec(DB, 1, VOLUME);
        spec.getTaskBuilder().getPlacementBuilder().addConstraints("node.hostname==a");
        cluster.setAvailability("a", Availability.PAUSE);
        stack.deploy(spec);
        assertThat(stack.warnings(DB))
                .containsExactly("volume shop_data has its data on node b, which the service's constraints exclude, so"
                        + " /data starts without that data");

        cluster.setAvailability("a", Availability.ACTIVE);
        stack.settle();
        assertThat(stack.nodes(DB)).containsExactly("a");
        assertThat(stack.findings()).singleElement().asString().contains("NOTICE", "node b has a second copy");
    }

    @Test
    void aVolumeThatItsNodeNoLongerHasStartsEmptyWithAWarning() {
        leaveOnB(VOLUME);
        List.of("a", "b", "c").forEach(id -> cluster.setAvailability(id, Availability.PAUSE));
        stack.deploy(spec(DB, 1, VOLUME), VolumeSurvey.newBuilder().addRemembered(answer(VOLUME, "b")));
        assertThat(stack.warnings(DB))
                .containsExactly(
                        "volume shop_data no longer exists on node b, so /data starts without the data that it had there");

        cluster.setAvailability("a", Availability.ACTIVE);
        stack.settle();
        assertThat(stack.uses()).containsExactly("shop_data a CURRENT in use");
    }

    @Test
    void aTaskDoesNotKeepReturningToANodeThatRejectsItsPath() {
        leaveOnB(PATH);
        assertThat(cluster.attempt(Command.newBuilder()
                        .setCreateService(CreateServiceRequest.newBuilder().setSpec(spec(DB, 1, PATH)))))
                .isTrue();
        cluster.advanceWithoutAgents(Duration.ofSeconds(1));
        Task task = cluster.tasksOf(stack.service(DB).getId()).getFirst();
        assertThat(task.getNodeId()).isEqualTo("b");
        cluster.change(transaction -> transaction.put(
                Kind.TASK,
                task.toBuilder()
                        .setStatus(task.getStatus().toBuilder()
                                .setState(TaskState.REJECTED)
                                .setErr("invalid mount config: bind source path does not exist: " + PATH))
                        .build()));
        cluster.setAvailability("b", Availability.PAUSE);
        stack.settle();
        assertThat(stack.nodes(DB)).hasSize(1);
    }

    @Test
    void replicasReturnToTheirNodesAndWaitOnlyIfAllAreUnavailable() {
        cluster.setAvailability("a", Availability.PAUSE);
        stack.deploy(spec(DB, 2, VOLUME));
        cluster.setAvailability("a", Availability.ACTIVE);
        stack.remove(DB);
        stack.deploy(spec(DB, 2, VOLUME));
        assertThat(stack.nodes(DB)).containsExactlyInAnyOrder("b", "c");

        stack.remove(DB);
        stack.setUp("b", false);
        stack.setUp("c", false);
        stack.deploy(spec(DB, 2, VOLUME));
        assertThat(stack.nodes(DB)).isEmpty();

        stack.setUp("c", true);
        assertThat(stack.nodes(DB)).containsExactlyInAnyOrder("a", "c");
        assertThat(stack.warnings(DB)).singleElement().asString().contains("a replica's data on node b, which is down");
    }

    @Test
    void eachSlotReturnsToItsOwnVolume() {
        ServiceSpec.Builder spec = spec(DB, 2, "shop_data{{.Task.Slot}}");
        stack.deployOnB(spec);
        stack.remove(DB);
        stack.deploy(spec.clone().setReplicated(spec.getReplicated().toBuilder().setReplicas(3)));
        assertThat(stack.nodes(DB)).hasSize(3).startsWith("b", "b");
    }
}
