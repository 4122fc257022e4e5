package io.skep.provision.plan;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.provision.host.SkepVersion;
import java.io.IOException;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** Plans for hosts with a past: another version, running containers, or a former node. */
final class UsedHostsPlanTest {
    private final PlanScenario scenario;

    UsedHostsPlanTest(@TempDir Path directory) {
        scenario = new PlanScenario(directory);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            0.10.0         | 17 | false | upgrade from 0.7.0 to 0.10.0 (skep.deb)
            0.7.0          | 19 | false | upgrade from 0.7.0 of 2027-01-15T08:00:00Z to 0.7.0 of 2030-03-17T17:46:40Z (skep.deb)
            0.7.0          | 17 | false | skep.deb has Skep 0.7.0 of 2023-11-14T22:13:20Z, which is older than the installed 0.7.0 of 2027-01-15T08:00:00Z; use a newer package, or --downgrade
            0.7.0-SNAPSHOT | 19 | false | skep.deb has Skep 0.7.0-SNAPSHOT, which is older than the installed 0.7.0; use a newer package, or --downgrade
            0.6.0          | 19 | false | skep.deb has Skep 0.6.0, which is older than the installed 0.7.0; use a newer package, or --downgrade
            0.6.0          | 19 | true  | downgrade from 0.7.0 to 0.6.0 (skep.deb)
            0.5.0          | 19 | true  | skep.deb has Skep 0.5.0, but this client installs none older than 0.6.0; use a newer package
            """)
    void comparesVersionsBeforeBuildTimes(String number, String built, boolean downgrade, String result)
            throws IOException {
        ClusterPlan plan = scenario.packaged(new SkepVersion(number, built + "0".repeat(17)))
                .options(new PlanOptions(false, false, downgrade))
                .host("oak", "role: manager", "node: leader, version: 0.7.0, build: '1800000000000000000'")
                .plan("");

        assertThat(plan.problems().isEmpty() ? plan.changes() : plan.problems()).startsWith("oak: " + result);
    }

    @ParameterizedTest
    @ValueSource(strings = {"node: worker", "node: follower", "node: worker, state: null"})
    void namesTheWayForANodeThatIsTooOld(String facts) throws IOException {
        scenario.host("oak", "role: manager", "node: leader, version: 0.6.0")
                .host("elm", "", "version: 0.5.0, build: earlier, " + facts);

        assertThatThrownBy(() -> scenario.plan(""))
                .hasMessageContainingAll(
                        "older than 0.6.0: elm (0.5.0). First upgrade them to 0.6.0", "skep cluster apply");
    }

    @Test
    void findsAnOldNodeThatIsNotInTheFile() throws IOException {
        scenario.host("oak", "role: manager", "node: leader, version: 0.6.0")
                .unlistedNode("node: worker, nodeId: pine, hostname: pine, version: 0.4.0, state: active");

        assertThatThrownBy(() -> scenario.plan("")).hasMessageContaining("older than 0.6.0: pine (0.4.0).");
    }

    @Test
    void upgradesAnyReleaseOnAHostOutsideTheCluster() throws IOException {
        ClusterPlan plan = scenario.host("oak", "role: manager", "node: leader, version: 0.6.0")
                .host("elm", "", "version: 0.5.0, build: earlier")
                .plan("");

        assertThat(plan.problems()).isEmpty();
        assertThat(plan.changes()).anyMatch(change -> change.startsWith("elm: upgrade from 0.5.0"));
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            ``             | build: earlier, digest: stale                         | ``
            engine: docker | containers: {db: STARTED}                             | ``
            engine: docker | digest: stale                                         | ``
            engine: docker | state: null                                           | ``
            engine: docker | digest: stale, containers: {web: STARTED, db: STARTED} | elm: restarting Docker stops and starts db, web
            engine: docker | digest: stale, containers: {job: REMOVED}             | elm: restarting Docker deletes job (started with --rm), including anonymous volumes
            engine: docker | digest: stale, containers: {web.1: REPLACED}          | elm: restarting Docker stops its tasks, which the cluster replaces
            engine: docker | state: null, running: [docker]                        | elm: restarting Docker stops its containers, which are unknown because it does not respond
            engine: docker | advertised: 192.168.1.99                              | elm: leaving the cluster stops its tasks
            """)
    void listsTheChangesThatStopContainers(String entry, String facts, String disruptions) throws IOException {
        ClusterPlan plan =
                withLeader().host("elm", entry, "node: worker, " + facts).plan("");

        assertThat(String.join("\n", plan.disruptions())).isEqualTo(disruptions);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', quoteCharacter = '`', textBlock = """
            ``                        | hostname: elm, down: true                | removed
            ``                        | hostname: elm, advertised: 192.168.1.12  | removed
            node: worker              | hostname: elm, down: true                | removed
            ``                        | hostname: elm, down: true, volumes: [db] | kept
            ``                        | hostname: elm, advertised: 192.168.1.99  | unrelated
            ``                        | hostname: ash, down: true                | unrelated
            node: worker, state: null | hostname: elm, down: true                | unrelated
            """)
    void replacesTheFormerNodeOfAHost(String facts, String former, String fate) throws IOException {
        ClusterPlan plan = withLeader()
                .host("elm", "", facts)
                .unlistedNode("node: worker, nodeId: old, " + former)
                .plan("");

        assertThat(plan.problems()).isEmpty();
        assertThat(plan.with(HostStep.REPLACE).isEmpty()).isEqualTo(fate.equals("unrelated"));
        assertThat(plan.changes().contains("elm: take the labels of its former node old, and remove that node"))
                .isEqualTo(fate.equals("removed"));
        assertThat(plan.warnings().toString().contains("skep volume restore db"))
                .isEqualTo(fate.equals("kept"));
    }

    @Test
    void doesNotPruneTheOwnerOfAVolume() throws IOException {
        ClusterPlan plan = withLeader()
                .options(new PlanOptions(true, false, false))
                .unlistedNode("node: worker, nodeId: old, hostname: ash, volumes: [db]")
                .plan("");

        assertThat(plan.disruptions()).containsExactly("ash: removing the node stops its tasks");
        assertThat(plan.problems()).singleElement().asString().contains("owns the volumes db");
    }

    @Test
    void offersARestoreIfOnlyWorkersAreLeft() throws IOException {
        ClusterPlan plan = scenario.host("oak", "role: manager", "")
                .host("elm", "", "node: removed")
                .host("ash", "", "node: removed")
                .plan("");

        assertThat(plan.problems()).containsExactly(LostManagers.PROBLEM);
        assertThat(LostManagers.restoreProblems(plan)).isEmpty();
    }

    @Test
    void offersARestoreForAKnownSingleHost() throws IOException {
        assertThat(scenario.host("oak", "role: manager", "node: removed, state: inactive")
                        .plan("")
                        .warnings())
                .containsExactly(LostManagers.WARNING);
    }

    @Test
    void preparesNoRestoreWhileAManagerSurvives() throws IOException {
        assertThat(LostManagers.restoreProblems(withLeader().plan("")))
                .singleElement()
                .asString()
                .startsWith("oak: it is still in a cluster");
    }

    private PlanScenario withLeader() throws IOException {
        return scenario.host("oak", "role: manager", "node: leader");
    }
}
