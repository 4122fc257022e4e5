package io.skep.control.data.ledger;

import static io.skep.control.data.ledger.StackCluster.PATH;
import static io.skep.control.data.ledger.StackCluster.VOLUME;
import static io.skep.control.data.ledger.StackCluster.answer;
import static io.skep.control.data.ledger.StackCluster.spec;
import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.Hint;
import io.skep.common.SupportedReleases;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.status.explain.DataFindings;
import io.skep.store.FeatureLevel;
import io.skep.store.Kind;
import io.skep.wire.DataRecord;
import io.skep.wire.DataUse;
import io.skep.wire.GlobalService;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateVolume;
import java.time.Duration;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

/** Checks what the cluster remembers about the data of stacks, and what it reports. */
final class DataRecorderTest {
    private static final String DB = "shop_db";

    private final StackCluster stack = new StackCluster();
    private final TestCluster cluster = stack.cluster;

    @Test
    void dataOutlivesItsServiceUntilItIsForgotten() {
        stack.deployOnB(spec(DB, 1, VOLUME, PATH + "/"));
        assertThat(stack.uses()).containsExactly("/srv/shop b CURRENT in use", "shop_data b CURRENT in use");
        assertThat(stack.findings()).isEmpty();
        assertThat(stack.forget(PATH))
                .contains("host path /srv/shop is in use by service shop_db on node b; remove the service");

        stack.remove(DB);
        cluster.changeLeader();
        assertThat(stack.uses()).containsExactly("/srv/shop b CURRENT", "shop_data b CURRENT");
        assertThat(stack.findings())
                .containsExactly(
                        "NOTICE /srv/shop: no service uses its data on node b, which was /more1 of shop_db"
                                + " -> skep volume rm /srv/shop",
                        "NOTICE shop_data: no service uses its data on node b, which was /data of shop_db"
                                + " -> skep volume rm shop_data");

        assertThat(stack.forget(PATH)).isNull();
        assertThat(stack.forget(VOLUME)).isNull();
        assertThat(stack.uses()).isEmpty();
        assertThat(stack.forget(PATH)).contains("no stack is known to have used host path /srv/shop");
    }

    @Test
    void systemPathsReadersAndScratchSpaceAreNoData() {
        ServiceSpec.Builder spec = spec(
                DB, 1, "/srv/films", "shop_cache", "/etc/localtime", "/var/run/docker.sock", "/var/lib/docker", "");
        spec.getTaskBuilder().getContainerBuilder().getMountsBuilder(0).setReadonly(true);
        spec.getTaskBuilder()
                .getContainerBuilder()
                .getMountsBuilder(1)
                .getVolumeOptionsBuilder()
                .putLabels(SkepLabel.VOLUME.key(), "ephemeral");
        stack.deploy(spec);
        ServiceSpec.Builder alone = spec("solo_db", 1, VOLUME);
        alone.getAnnotationsBuilder().clearLabels();
        stack.deploy(alone);

        assertThat(stack.nodes(DB)).hasSize(1);
        assertThat(stack.uses()).isEmpty();
    }

    @Test
    void earlierDataOfAMountStaysKnown() {
        stack.deployOnB(spec(DB, 1, VOLUME));
        setSource("shop_new");
        String node = stack.nodes(DB).getFirst();
        assertThat(stack.uses()).containsExactly("shop_data b REPLACED", "shop_new " + node + " CURRENT in use");
        assertThat(stack.findings()).singleElement().asString().startsWith("NOTICE shop_data: no service uses");

        cluster.changeLeader();
        setSource(VOLUME);
        assertThat(stack.uses()).containsExactly("shop_data b CURRENT in use", "shop_new " + node + " REPLACED");
    }

    private void setSource(String source) {
        cluster.update(
                stack.service(DB).getId(),
                spec -> spec.getTaskBuilder()
                        .getContainerBuilder()
                        .getMountsBuilder(0)
                        .setSource(source));
        stack.settle();
    }

    @Test
    void aKeptAnonymousVolumeIsForgottenWithItsRecord() {
        ServiceSpec.Builder spec = spec(DB, 1, "");
        spec.getAnnotationsBuilder().putLabels(SkepLabel.VOLUMES.key(), MountLabels.KEEP);
        stack.deployOnB(spec);
        stack.remove(DB);
        assertThat(stack.uses()).containsExactly("shop_db.1.anonymous-data b CURRENT");
        assertThat(stack.findings()).hasSize(1);

        assertThat(stack.forget("shop_db.1.anonymous-data")).isNull();
        assertThat(stack.uses()).isEmpty();
        assertThat(stack.findings()).isEmpty();
    }

    @Test
    void aGlobalServiceHasDataOnEachNodeUntilThatIsRemoved() {
        stack.deploy(spec(DB, 1, VOLUME).setGlobal(GlobalService.getDefaultInstance()));
        assertThat(stack.uses()).hasSize(3).allMatch(use -> use.endsWith("CURRENT in use"));

        cluster.change(transaction -> transaction.remove(Kind.NODE, "c"));
        assertThat(stack.uses()).containsExactlyInAnyOrder("shop_data a CURRENT in use", "shop_data b CURRENT in use");
        assertThat(stack.findings()).isEmpty();
    }

    @Test
    void aLateReportOfAReplacedTaskChangesNothing() {
        stack.deployOnB(spec(DB, 1, VOLUME));
        cluster.update(stack.service(DB).getId(), spec -> spec.getTaskBuilder().setForceUpdate(1));
        while (cluster.tasks(task -> task.getStatus().getState() == TaskState.STARTING)
                .isEmpty()) {
            cluster.agentsStep(_ -> true);
            cluster.advanceWithoutAgents(Duration.ofMillis(100));
        }
        Task late = cluster.tasks(task -> task.getStatus().getState() == TaskState.STARTING)
                .getFirst();
        stack.setUp("b", false);
        String node = stack.nodes(DB).getFirst();

        cluster.report(late.getId(), TaskState.RUNNING);
        assertThat(stack.uses()).containsExactly("shop_data b ABANDONED", "shop_data " + node + " CURRENT in use");
    }

    @Test
    void aPrunedCopyIsNoLongerReported() {
        stack.deployOnB(spec(DB, 1, VOLUME));
        stack.check(answer(VOLUME, "b"));
        assertThat(stack.uses()).as("a task may just have created it").containsExactly("shop_data b CURRENT in use");

        stack.remove(DB);
        stack.check(answer(VOLUME, "a"));
        assertThat(stack.findings()).as("another node's answer").hasSize(1);
        stack.check(answer(VOLUME, "b"));
        assertThat(stack.findings()).isEmpty();
    }

    @Test
    void theFirstLeaderRecordsTheDataOfAnEarlierFormatAndRaisesItsLevel() {
        stack.deployOnB(spec(DB, 1, VOLUME));
        stack.deployOnB(spec("wiki_web", 1, PATH));
        cluster.world.change(transaction -> {
            List.of(VOLUME, PATH).forEach(source -> transaction.remove(Kind.DATA, source));
            transaction.put(
                    Kind.CLUSTER, ControlFixtures.cluster().setFeatureLevel(5).build());
        });
        assertThat(stack.uses()).containsExactly("/srv/shop b CURRENT in use", "shop_data b CURRENT in use");

        cluster.changeLeader();
        assertThat(FeatureLevel.inUse(cluster.state())).isEqualTo(SupportedReleases.OLDEST_LEVEL);
        assertThat(cluster.state().dataRecords().size()).isEqualTo(2);

        stack.remove(DB);
        assertThat(stack.uses()).containsExactly("/srv/shop b CURRENT in use", "shop_data b CURRENT");
    }

    @Test
    void atTheLimitTheLongestUnusedRecordGivesWay() {
        stack.deployOnB(spec(DB, 1, VOLUME));
        stack.remove(DB);
        cluster.change(transaction -> IntStream.range(1, DataLedger.RECORDS_MAX)
                .forEach(i -> transaction.put(
                        Kind.DATA,
                        DataRecord.newBuilder()
                                .setSource("other_" + i)
                                .addUses(DataUse.newBuilder().setServiceId("other"))
                                .build())));

        stack.deploy(spec("wiki_web", 1, "wiki_first", "wiki_second"));
        assertThat(stack.nodes("wiki_web")).hasSize(1);
        assertThat(cluster.state().dataRecords().size()).isEqualTo(DataLedger.RECORDS_MAX);
        assertThat(stack.uses())
                .filteredOn(use -> !use.startsWith("other_"))
                .singleElement()
                .asString()
                .startsWith("wiki_first");
    }

    @Test
    void aRecordKeepsItsLatestUses() {
        for (int i = 0; i <= DataLedger.USES_MAX; i++) {
            stack.deploy(spec("shop_" + i, 1, PATH));
            stack.remove("shop_" + i);
        }
        assertThat(cluster.state().dataRecords().values())
                .flatExtracting(DataRecord::getUsesList)
                .extracting(DataUse::getService)
                .hasSize(DataLedger.USES_MAX)
                .startsWith("shop_1")
                .endsWith("shop_" + DataLedger.USES_MAX);
    }

    @Test
    void adoptingAnAbandonedCopyEndsTheWarning() {
        stack.deployOnB(spec(DB, 1, VOLUME));
        stack.setUp("b", false);
        String other = stack.nodes(DB).getFirst();
        stack.setUp("b", true);

        assertThat(stack.change(UpdateVolume.newBuilder()
                        .setName(VOLUME)
                        .setAdopt(UpdateVolume.Adopt.newBuilder().setNodeId("b"))))
                .isNull();
        assertThat(stack.nodes(DB)).containsExactly("b");
        assertThat(stack.findings())
                .containsExactly("NOTICE shop_data: node " + other + " has a second copy, which no task uses -> ");
        assertThat(DataFindings.of(stack.cluster.state(), stack.cluster.state())
                        .getFirst()
                        .hints())
                .extracting(Hint::command)
                .containsExactly("skep volume adopt shop_data --node " + other, "");

        assertThat(stack.change(UpdateVolume.newBuilder()
                        .setName(VOLUME)
                        .setRemoveCopy(UpdateVolume.RemoveCopy.newBuilder().setNodeId(other))))
                .isNull();
        assertThat(stack.findings()).isEmpty();
    }
}
