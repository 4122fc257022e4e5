package io.skep.control.service.orchestrator;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.status.Explanation;
import io.skep.control.ControlFixtures;
import io.skep.control.TestCluster;
import io.skep.control.model.ProtoTimes;
import io.skep.control.model.TaskStates;
import io.skep.control.status.explain.Explainer;
import io.skep.store.Kind;
import io.skep.wire.Command;
import io.skep.wire.CreateServiceRequest;
import io.skep.wire.GlobalJob;
import io.skep.wire.JobRun;
import io.skep.wire.JobRun.State;
import io.skep.wire.NodeStatus;
import io.skep.wire.ReplicatedJob;
import io.skep.wire.ReportSessions;
import io.skep.wire.RestartPolicy.RestartCondition;
import io.skep.wire.RunJob;
import io.skep.wire.Service;
import io.skep.wire.ServiceSpec;
import io.skep.wire.Task;
import io.skep.wire.TaskState;
import io.skep.wire.UpdateServiceRequest;
import java.time.Duration;
import java.util.List;
import java.util.Objects;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ScheduleSupervisorTest {
    private static final String LABEL = "io.skep.schedule";
    private static final Duration MINUTE = Duration.ofMinutes(1);
    private static final Duration YEARS = Duration.ofDays(5 * 365);

    private final TestCluster cluster =
            new TestCluster(1, ControlFixtures.node("a").build());

    /** Returns a job that runs each minute, with further labels as suffixes and values. */
    private static ServiceSpec.Builder spec(String... labels) {
        ServiceSpec.Builder spec = ControlFixtures.spec("report", 1)
                .setReplicatedJob(ReplicatedJob.newBuilder().setTotalCompletions(1));
        spec.getTaskBuilder().getRestartBuilder().setCondition(RestartCondition.NONE);
        spec.getAnnotationsBuilder().putLabels(LABEL, "* * * * *");
        for (int i = 0; i < labels.length; i += 2) {
            spec.getAnnotationsBuilder().putLabels(LABEL + labels[i], labels[i + 1]);
        }
        return spec;
    }

    private @Nullable String tryCreate(ServiceSpec.Builder spec) {
        return cluster.rejection(Command.newBuilder()
                .setCreateService(CreateServiceRequest.newBuilder().setSpec(spec)));
    }

    private void create(String... labels) {
        assertThat(tryCreate(spec(labels))).isNull();
        hearFromNode();
    }

    private void hearFromNode() {
        cluster.attempt(Command.newBuilder()
                .setReportSessions(ReportSessions.newBuilder().setManagerId("m").addNodeIds("a")));
    }

    private void update(Consumer<ServiceSpec.Builder> edit) {
        UpdateServiceRequest.Builder update = updateRequest();
        edit.accept(update.getSpecBuilder());
        assertThat(cluster.rejection(Command.newBuilder().setUpdateService(update)))
                .isNull();
    }

    private UpdateServiceRequest.Builder updateRequest() {
        return UpdateServiceRequest.newBuilder()
                .setServiceId(job().getId())
                .setServiceVersion(job().getMeta().getVersion())
                .setSpec(job().getSpec());
    }

    private @Nullable String run(boolean replace) {
        return cluster.rejection(Command.newBuilder()
                .setRunJob(RunJob.newBuilder().setServiceId(job().getId()).setReplace(replace)));
    }

    private Service job() {
        return Objects.requireNonNull(cluster.state().services().byName("report"));
    }

    private List<JobRun> runs() {
        return job().getSchedule().getRunsList();
    }

    /** Returns the scheduled times of the kept runs, in minutes since the start. */
    private List<Long> minutes() {
        return runs().stream()
                .map(run -> Duration.between(ControlFixtures.START, ProtoTimes.instant(run.getScheduledAt()))
                        .toMinutes())
                .toList();
    }

    private List<Task> tasks() {
        return cluster.tasksOf(job().getId());
    }

    private Explanation why() {
        return new Explainer(cluster.state(), cluster.state(), cluster.world.now()).explain(job());
    }

    @Test
    void aRehearsalRunsJobsOnlyOnRequest() {
        create();
        cluster.change(transaction -> transaction.put(
                Kind.CLUSTER,
                Objects.requireNonNull(transaction.state().cluster()).toBuilder()
                        .setRehearsal(true)
                        .build()));
        cluster.advance(MINUTE.multipliedBy(3));
        assertThat(runs()).isEmpty();
        assertThat(run(false)).isNull();
        assertThat(tasks()).hasSize(1);
    }

    @Test
    void aManualJobRunsOnlyOnRequestAndRecordsTheEnd() {
        create("", "@Manual");
        update(spec -> spec.getTaskBuilder().setForceUpdate(1));
        cluster.advance(MINUTE.multipliedBy(3));
        assertThat(tasks()).isEmpty();
        assertThat(why().summary()).contains("has not run yet; runs only on request: skep job run report");

        assertThat(run(false)).isNull();
        cluster.runUntilIdle();
        assertThat(runs()).map(JobRun::getState).containsExactly(JobRun.State.SUCCEEDED);
    }

    @Test
    void firesAtTheTimesOfEachExpression() {
        create("", "*/2 * * * *; @every 3m", ".overlap", "replace");
        for (int minute = 0; minute < 6; minute++) {
            cluster.advance(MINUTE);
        }
        assertThat(minutes()).containsExactly(2L, 3L, 4L, 6L);
    }

    @Test
    void firesOnScheduleAndNotOnCreateUpdateOrRollback() {
        create();
        update(_ -> {});
        update(spec -> spec.getTaskBuilder().setForceUpdate(1));
        assertThat(cluster.attempt(Command.newBuilder()
                        .setUpdateService(updateRequest().setRollback(UpdateServiceRequest.Rollback.PREVIOUS))))
                .isTrue();
        cluster.advance(Duration.ofSeconds(59));
        assertThat(tasks()).isEmpty();
        assertThat(why().summary()).isEqualTo("has not run yet; next run in 1 second, at 2026-01-01T00:01:00Z");

        cluster.advance(Duration.ofSeconds(1));
        cluster.changeLeader();
        update(_ -> {});
        cluster.advance(MINUTE);

        assertThat(minutes()).containsExactly(1L, 2L);
        assertThat(runs()).extracting(JobRun::getState).containsOnly(State.SUCCEEDED);
        assertThat(tasks()).hasSize(2);
    }

    @Test
    void failureInACompletedSlotEndsTheRunBeforeTheNextTimeFires() {
        ServiceSpec.Builder spec = spec();
        spec.getTaskBuilder().getRestartBuilder().setCondition(RestartCondition.ON_FAILURE);
        assertThat(tryCreate(spec)).isNull();
        assertThat(run(false)).isNull();
        String first = tasks().getFirst().getId();
        cluster.report(first, TaskState.RUNNING);
        cluster.setNodeState("a", NodeStatus.State.DOWN);
        cluster.setNodeState("a", NodeStatus.State.READY);
        cluster.advanceWithoutAgents(Duration.ofSeconds(1));
        cluster.report(first, TaskState.COMPLETE);
        String replacement =
                cluster.tasks(task -> !task.getId().equals(first)).getFirst().getId();

        cluster.world.advance(MINUTE);
        cluster.report(replacement, TaskState.FAILED);

        assertThat(runs()).extracting(JobRun::getState).containsExactly(JobRun.State.SUCCEEDED, JobRun.State.RUNNING);
    }

    @Test
    void updateLeavesTheRunInProgressAlone() {
        create();
        cluster.advanceWithoutAgents(MINUTE);
        update(spec -> spec.getTaskBuilder().getContainerBuilder().setImage("other"));
        cluster.runUntilIdle();
        assertThat(tasks()).extracting(task -> task.getStatus().getState()).containsExactly(TaskState.COMPLETE);
    }

    @Test
    void newScheduleDoesNotFireForItsPast() {
        create("", "0 12 * * *");
        cluster.advance(MINUTE.multipliedBy(2).plusSeconds(1));
        update(spec -> spec.getAnnotationsBuilder().putLabels(LABEL, "*/2 * * * *"));
        cluster.advance(MINUTE.multipliedBy(2));
        assertThat(minutes()).containsExactly(4L);
    }

    @Test
    void catchesUpOnceAfterDowntime() {
        create("", "* * * * * *");
        cluster.world.advance(YEARS);
        cluster.changeLeader();
        cluster.runUntilIdle();
        assertThat(minutes()).containsExactly(YEARS.toMinutes());
    }

    @Test
    void skipsMissedTimesOnRequestButNotThoseOfAnElection() {
        create("", "*/10 * * * *", ".missed", "skip");
        cluster.world.advance(MINUTE.multipliedBy(25));
        cluster.changeLeader();
        cluster.runUntilIdle();
        assertThat(runs()).isEmpty();

        cluster.world.advance(MINUTE.multipliedBy(5).plusSeconds(20));
        cluster.changeLeader();
        cluster.runUntilIdle();
        assertThat(minutes()).containsExactly(30L);
    }

    @Test
    void runThatDiedInAPowerCutDoesNotSuppressTheCatchUp() {
        create();
        cluster.advanceWithoutAgents(MINUTE);
        cluster.world.advance(MINUTE.multipliedBy(10));
        cluster.changeLeader();
        hearFromNode();
        cluster.report(tasks().getFirst().getId(), TaskState.FAILED);
        assertThat(minutes()).containsExactly(1L, 11L);
        assertThat(runs()).extracting(JobRun::getState).containsExactly(State.FAILED, State.RUNNING);
    }

    @Test
    void continuesAfterAClockThatWasYearsAhead() {
        create();
        cluster.advance(MINUTE);
        cluster.clockError = YEARS;
        cluster.advance(Duration.ofSeconds(10));
        cluster.clockError = Duration.ZERO;
        cluster.advance(MINUTE.multipliedBy(2));
        assertThat(minutes()).containsExactly(1L, YEARS.toMinutes() + 1, 2L, 3L);
    }

    @Test
    void jobCreatedUnderAClockYearsAheadRunsOnceThatIsCorrected() {
        cluster.clockError = YEARS;
        create();
        cluster.clockError = Duration.ZERO;
        cluster.advance(MINUTE);
        assertThat(minutes()).containsExactly(1L);
    }

    @ParameterizedTest
    @CsvSource({"PT-2M", "P-1825D"})
    void clockThatIsBehindFiresNoTimeAgain(Duration error) {
        create();
        cluster.advance(MINUTE.multipliedBy(3));
        cluster.clockError = error;
        cluster.changeLeader();
        cluster.advance(Duration.ofSeconds(30));
        cluster.clockError = Duration.ZERO;
        cluster.advance(MINUTE);
        assertThat(minutes()).containsExactly(1L, 2L, 3L, 4L);
    }

    @Test
    void recordOfHandledTimesStaysBounded() {
        create();
        for (int i = 0; i < 30; i++) {
            cluster.world.advance(MINUTE.multipliedBy(2 + i));
            cluster.step();
            cluster.runUntilIdle();
        }
        assertThat(runs().getLast().getNumber()).isEqualTo(30);
        assertThat(job().getSchedule().getHandledCount()).isEqualTo(8);
    }

    @Test
    void overlapSkipsByDefault() {
        create();
        cluster.advanceWithoutAgents(MINUTE.multipliedBy(3));
        assertThat(why().findings().getFirst().text()).endsWith("still in progress: 2");
        cluster.runUntilIdle();
        assertThat(minutes()).containsExactly(1L);
    }

    @Test
    void overlapQueuesOneRun() {
        create(".overlap", "Queue");
        cluster.advanceWithoutAgents(MINUTE.multipliedBy(4));
        assertThat(minutes()).containsExactly(1L);
        cluster.runUntilIdle();
        assertThat(minutes()).containsExactly(1L, 2L);
    }

    @Test
    void overlapReplacesAfterTheOldTaskHasStopped() {
        create(".overlap", "replace");
        cluster.advanceWithoutAgents(MINUTE.multipliedBy(2));
        assertThat(tasks()).extracting(Task::getDesiredState).containsExactly(TaskState.SHUTDOWN, TaskState.READY);
        cluster.runUntilIdle();
        assertThat(runs()).extracting(JobRun::getState).containsExactly(State.REPLACED, State.SUCCEEDED);
    }

    @Test
    void timeoutEndsRetriesAcrossALeaderChange() {
        create("", "@daily", ".timeout", "30s");
        update(spec -> spec.getTaskBuilder().clearRestart());
        cluster.failingImages.add("nginx:1");
        assertThat(run(false)).isNull();
        cluster.advance(Duration.ofSeconds(29));
        cluster.changeLeader();
        assertThat(runs().getLast().getState()).isEqualTo(State.RUNNING);
        cluster.advance(Duration.ofSeconds(2));
        assertThat(tasks()).hasSize(5).allMatch(TaskStates::isTerminal);
        assertThat(why().findings().getFirst().text())
                .isEqualTo("its last run was stopped: it did not finish in 30 seconds");
    }

    @Test
    void historyKeepsTheTasksOfItsRuns() {
        create(".history", "7");
        cluster.advance(MINUTE.multipliedBy(9).plusSeconds(1));
        assertThat(tasks())
                .extracting(task -> task.getJobIteration().getIndex())
                .containsExactly(3L, 4L, 5L, 6L, 7L, 8L, 9L);
        update(spec -> spec.getAnnotationsBuilder().putLabels(LABEL + ".history", "1"));
        cluster.advance(Duration.ofSeconds(1));
        assertThat(tasks()).hasSize(1);
    }

    @Test
    void globalJobDoesNotRunOnANodeThatJoinsBetweenRuns() {
        assertThat(tryCreate(spec().setGlobalJob(GlobalJob.getDefaultInstance())))
                .isNull();
        cluster.advance(MINUTE);
        cluster.change(transaction ->
                transaction.put(Kind.NODE, ControlFixtures.node("b").build()));
        assertThat(tasks()).hasSize(1);
        cluster.advance(MINUTE);
        assertThat(tasks()).hasSize(3);
    }

    @Test
    void manualRunNeedsReplaceDuringARun() {
        create();
        assertThat(run(false)).isNull();
        assertThat(run(false)).isEqualTo("run 1 of job report is in progress; wait for it, or stop it with --replace");
        assertThat(run(true)).isNull();
        assertThat(runs()).extracting(JobRun::getState).containsExactly(State.REPLACED, State.RUNNING);
    }

    @Test
    void labelFromBeforeTheUpgradeTakesEffectAtTheNextUpdate() {
        ServiceSpec.Builder stored = spec("", "nightly");
        stored.getReplicatedJobBuilder().setMaxConcurrent(1);
        cluster.create(ControlFixtures.service("report", 1).setSpec(stored));
        cluster.advance(MINUTE);
        assertThat(tasks()).hasSize(1);
        assertThat(why().findings().getFirst().text()).contains("is not in effect");

        update(_ -> {});
        assertThat(job().hasSchedule()).isFalse();
        cluster.runUntilIdle();
        update(spec -> spec.getAnnotationsBuilder().putLabels(LABEL, "* * * * *"));
        assertThat(tasks()).hasSize(2);
        cluster.advance(MINUTE);
        assertThat(minutes()).containsExactly(2L);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            ''        | 0 25 * * *            | invalid value "0 25 * * *" for label io.skep.schedule: invalid hour "25"
            ''        | CRON_TZ=UTC 0 3 * * * | set the time zone with the label io.skep.schedule.timezone
            .timezone | Europe/Berln          | expected an IANA time zone, such as Europe/Berlin
            .overlap  | allow                 | expected skip, queue or replace
            .timeout  | 10                    | expected a duration such as 90s
            .history  | 101                   | expected a number of runs from 1 to 100
            """)
    void invalidLabelIsRejected(String suffix, String value, String error) {
        assertThat(tryCreate(spec(suffix, value))).contains(error);
    }

    @Test
    void labelsNeedAJobAndASchedule() {
        assertThat(tryCreate(spec().clearMode())).contains("label io.skep.schedule needs a job");
        ServiceSpec.Builder spec = spec(".timeout", "1m");
        spec.getAnnotationsBuilder().removeLabels(LABEL);
        assertThat(tryCreate(spec)).contains("label io.skep.schedule.timeout has no effect without io.skep.schedule");
    }
}
