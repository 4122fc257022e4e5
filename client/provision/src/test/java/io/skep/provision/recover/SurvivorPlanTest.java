package io.skep.provision.recover;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.backup.SurvivorStatus;
import io.skep.apitypes.backup.SurvivorStatus.KeptCopy;
import io.skep.backup.file.StateBackup;
import io.skep.common.Times;
import io.skep.provision.recover.SurvivorPlan.Source;
import io.skep.store.ClusterState;
import io.skep.store.Kind;
import io.skep.store.Transaction;
import io.skep.wire.BackupSettings;
import io.skep.wire.Cluster;
import io.skep.wire.CompleteCopy;
import io.skep.wire.Node;
import io.skep.wire.NodeRole;
import io.skep.wire.NodeStatus;
import io.skep.wire.ReplicaPair;
import io.skep.wire.VolumeRecord;
import java.time.Instant;
import java.util.List;
import java.util.Objects;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The manager oak is lost, and the worker elm survives with a state from 03:00. */
final class SurvivorPlanTest {
    private static final Instant SAVED = at("03:00");

    private final Transaction state = new Transaction(ClusterState.empty(), SAVED);

    private static Instant at(String time) {
        return Instant.parse("2027-01-02T" + time + ":00Z");
    }

    @BeforeEach
    void createCluster() {
        Cluster.Builder cluster = Cluster.newBuilder().setId("cluster");
        cluster.getBackupsBuilder().setSettings(BackupSettings.getDefaultInstance());
        state.put(Kind.CLUSTER, cluster.build());
        state.put(Kind.NODE, node("oak", NodeRole.MANAGER).build());
        state.put(Kind.NODE, node("elm", NodeRole.WORKER).build());
    }

    private static Node.Builder node(String name, NodeRole role) {
        Node.Builder node = Node.newBuilder().setId(name).setRole(role);
        node.getStatusBuilder().setState(NodeStatus.State.READY);
        node.getDescriptionBuilder().setHostname(name);
        return node;
    }

    /** An empty time leaves out the copy or the backup. */
    private void addVolume(String name, String copiedAt, String backedUpAt) {
        String stack = name.substring(0, name.indexOf('_'));
        VolumeRecord.Builder volume = VolumeRecord.newBuilder()
                .setName(name)
                .setStack(stack)
                .setNodeId("oak")
                .setNodeName("oak");
        if (!copiedAt.isEmpty()) {
            volume.getPeriodicBuilder().getSetBuilder().setId(stack);
            volume.getPeriodicBuilder()
                    .getCopyBuilder()
                    .setAsOf(Times.of(at(copiedAt)))
                    .putImages("app", "app:1")
                    .getLocationBuilder()
                    .setId(stack)
                    .setNodeId("elm");
        }
        if (!backedUpAt.isEmpty()) {
            volume.getLastBackupBuilder().setAt(Times.of(at(backedUpAt)));
        }
        state.put(Kind.VOLUME, volume.build());
    }

    private SurvivorPlan plan(KeptCopy... copies) {
        return new SurvivorPlan(
                StateBackup.of(state.state(), "oak", true, SAVED),
                "elm",
                new SurvivorStatus("cluster", false, false, "", List.of(copies), ""),
                List.of());
    }

    private static List<String> volumes(SurvivorPlan plan, Source source) {
        return plan.parts(source).stream()
                .flatMap(part -> part.volumes().stream())
                .map(VolumeRecord::getName)
                .toList();
    }

    @Test
    void usesABackupOnlyIfItIsNewerForAllDataThatWasCopiedTogether() {
        addVolume("shop_db", "02:45", "02:59");
        addVolume("shop_uploads", "02:45", "01:00");
        addVolume("wiki_pages", "02:45", "02:59");
        addVolume("mail_boxes", "", "02:59");
        addVolume("cache_files", "", "");

        SurvivorPlan plan = plan();

        assertThat(volumes(plan, Source.COPY)).containsExactly("shop_db", "shop_uploads");
        assertThat(volumes(plan, Source.BACKUP)).containsExactly("mail_boxes", "wiki_pages");
        assertThat(plan.blockedApps()).containsExactly("cache");
        assertThat(plan.summary().notes())
                .contains("cache has data without a copy or a backup, and waits for its node.");
    }

    @Test
    void takesTheTimeOfACopyFromTheStandbyAndForgetsTheImagesOfTheEarlierPass() {
        addVolume("shop_db", "02:45", "02:59");

        SurvivorPlan plan = plan(new KeptCopy("shop", "shop_db", "/copies/shop_db", at("17:30")));

        assertThat(plan.summary().table())
                .contains(List.of("shop", "shop_db", "copy on elm", "the writes since 2027-01-02T17:30:00Z"));
        CompleteCopy copy = Objects.requireNonNull(
                        plan.backup().state().volumes().get("shop_db"))
                .getPeriodic()
                .getCopy();
        assertThat(Times.of(copy.getAsOf())).isEqualTo(at("17:30"));
        assertThat(copy.getImagesMap()).isEmpty();
    }

    @Test
    void fallsBackFromTheNewestDataToTheOther() {
        addVolume("shop_db", "02:45", "01:00");
        addVolume("wiki_pages", "02:45", "02:59");
        SurvivorPlan plan = plan();

        assertThat(Objects.requireNonNull(plan.parts(Source.COPY).getFirst().fallback())
                        .time())
                .isEqualTo(at("01:00"));
        assertThat(plan.summary().table())
                .contains(List.of(
                        "wiki", "wiki_pages", "backup, or else copy on elm", "the writes since 2027-01-02T02:59:00Z"));
    }

    @Test
    void prefersABackupToAReplicaThatWasNeverWhole() {
        addVolume("shop_db", "", "02:59");
        VolumeRecord.Builder volume =
                Objects.requireNonNull(state.state().volumes().get("shop_db")).toBuilder();
        volume.getReplicationBuilder().getPairBuilder().setStandbyId("elm");
        state.put(Kind.VOLUME, volume.build());
        assertThat(volumes(plan(), Source.BACKUP)).containsExactly("shop_db");

        volume.getReplicationBuilder().getPairBuilder().setState(ReplicaPair.State.IN_SYNC);
        state.put(Kind.VOLUME, volume.build());
        assertThat(volumes(plan(), Source.REPLICA)).containsExactly("shop_db");
        assertThat(plan().blockedApps()).isEmpty();
    }

    @ParameterizedTest
    @CsvSource({"01:00, 'backup, or else replica on elm', 02:00", "02:30, replica on elm, 02:30"})
    void comparesAReplicaThatHasFallenBehindWithTheBackup(String inSyncUntil, String newest, String since) {
        addVolume("shop_db", "", "02:00");
        VolumeRecord.Builder volume =
                Objects.requireNonNull(state.state().volumes().get("shop_db")).toBuilder();
        volume.getReplicationBuilder()
                .getPairBuilder()
                .setStandbyId("elm")
                .setState(ReplicaPair.State.ALONE)
                .setInSyncUntil(Times.of(at(inSyncUntil)));
        state.put(Kind.VOLUME, volume.build());

        assertThat(plan().summary().table())
                .contains(List.of("shop", "shop_db", newest, "the writes since " + at(since)));
    }

    @Test
    void namesANewerCopyThatTheStateDoesNotKnow() {
        addVolume("shop_db", "", "02:59");

        SurvivorPlan plan = plan(new KeptCopy("later", "shop_db", "/copies/shop_db", at("17:30")));

        assertThat(volumes(plan, Source.BACKUP)).containsExactly("shop_db");
        assertThat(plan.summary().notes())
                .anyMatch(line -> line.contains("17:30") && line.endsWith("stays in /copies/shop_db."));
    }

    @Test
    void doesNotCountOnACopyWhoseNodeIsLostToo() {
        state.put(Kind.NODE, node("ash", NodeRole.MANAGER).build());
        addVolume("shop_db", "02:45", "01:00");
        VolumeRecord.Builder volume =
                Objects.requireNonNull(state.state().volumes().get("shop_db")).toBuilder();
        volume.getPeriodicBuilder().getCopyBuilder().getLocationBuilder().setNodeId("ash");
        state.put(Kind.VOLUME, volume.build());

        assertThat(plan().lostNames()).isEqualTo("ash, oak");
        assertThat(volumes(plan(), Source.BACKUP)).containsExactly("shop_db");
    }
}
