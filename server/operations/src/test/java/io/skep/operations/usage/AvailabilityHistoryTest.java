package io.skep.operations.usage;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.app.AppSummary;
import io.skep.apitypes.status.AppState;
import io.skep.apitypes.usage.AppAvailability;
import io.skep.apitypes.usage.AppAvailability.Totals;
import io.skep.apitypes.usage.StateHistory;
import io.skep.control.status.explain.AppSignal;
import io.skep.control.status.explain.ObservedApp;
import io.skep.control.status.state.AppStateMachine;
import io.skep.control.status.state.AppStates;
import io.skep.wire.AvailabilityLog;
import io.skep.wire.AvailabilitySpan;
import io.skep.wire.AvailabilitySpan.State;
import io.skep.wire.AvailabilitySubject;
import java.io.IOException;
import java.io.OutputStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.zip.GZIPOutputStream;
import org.jspecify.annotations.Nullable;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

final class AvailabilityHistoryTest {
    private static final AvailabilitySubject SHOP =
            AvailabilitySubject.newBuilder().setKind("stack").setName("shop").build();
    private static final int DAY = UsageFile.DAY_SECONDS;

    @TempDir
    Path root;

    private long now = 1_800_000_000;

    private static AvailabilitySpan span(State state) {
        return AvailabilitySpan.newBuilder().setState(state).build();
    }

    /** Observes one state, or no app, at the start of a time, during it and at its end. */
    private void observe(@Nullable AppState state, int seconds, AvailabilityHistory... managers) {
        Map<AvailabilitySubject, AppStateMachine> apps = state == null
                ? Map.of()
                : Map.of(SHOP, AppStateMachine.of(AppSignal.of(state), Instant.ofEpochSecond(now)));
        for (long time = now; time <= now + seconds; time += 10) {
            for (AvailabilityHistory manager : managers) {
                var _ = manager.add("cluster", time, apps);
            }
        }
        now += seconds;
    }

    private void append(AppTimeline timeline, State state, int seconds) {
        timeline.fill(AvailabilitySpans.during(span(state), now, now + seconds));
        now += seconds;
    }

    private AppAvailability summary(AvailabilityHistory history) {
        AppTimeline timeline = new AppTimeline();
        history.log().getApps(0).getStatesList().forEach(timeline::fill);
        return summary(timeline);
    }

    private AppAvailability summary(AppTimeline timeline) {
        return AvailabilitySummary.of(SHOP, AppSummary.Health.UNOBSERVED, timeline, now, true);
    }

    /** Sends one signal every ten seconds. */
    private void signal(AvailabilityHistory history, AppStates states, AppSignal signal, int seconds) {
        for (long end = now + seconds; now < end; now += 10) {
            var _ = history.add(
                    "cluster",
                    now,
                    states.advance(List.of(new ObservedApp(SHOP, signal, List.of())), Instant.ofEpochSecond(now)));
        }
    }

    private StateHistory byState(AvailabilityHistory history) {
        AppTimeline timeline = new AppTimeline();
        history.log().getApps(0).getStatesList().forEach(timeline::fill);
        return AvailabilitySummary.of(SHOP, AppSummary.Health.UNOBSERVED, timeline, now - 10, true)
                .history();
    }

    @Test
    void aProjectTakesItsHistoryToAnotherNodeButNotFromANamesake() {
        AvailabilitySubject onOak =
                SHOP.toBuilder().setKind("project").setName("oak/shop").build();
        AvailabilitySubject onElm = onOak.toBuilder().setName("elm/shop").build();
        Map<AvailabilitySubject, AvailabilityLog.App> recorded = Map.of(
                onOak,
                AvailabilityLog.App.newBuilder()
                        .addStates(AvailabilitySpans.during(span(State.DOWN), 10, 20))
                        .addStates(AvailabilitySpans.during(span(State.REMOVED), 20, 40))
                        .build(),
                onElm,
                AvailabilityLog.App.newBuilder()
                        .addStates(AvailabilitySpans.during(span(State.UP), 20, 40))
                        .build());

        assertThat(MovedProjects.follow(recorded, Set.of(onOak, onElm))).isEqualTo(recorded);
        assertThat(MovedProjects.follow(recorded, Set.of(onElm)))
                .hasSize(1)
                .hasEntrySatisfying(
                        onElm,
                        app -> assertThat(app.getStatesList())
                                .map(AvailabilitySpan::getState)
                                .containsExactly(State.DOWN, State.UP));
    }

    @Test
    void anIncidentHasTheTimesOfItsSignsAndUncheckedTimeIsNeitherUpNorDown() {
        AvailabilityHistory history = new AvailabilityHistory(root);
        AppStates states = new AppStates();
        signal(history, states, AppSignal.of(AppState.UNCHECKED), 500);
        assertThat(byState(history).percent()).isNull();

        signal(history, states, AppSignal.of(AppState.ANSWERING), 230);
        signal(history, states, AppSignal.of(AppState.FAILING).withSince(Instant.ofEpochSecond(now - 30)), 20);
        signal(history, states, AppSignal.of(AppState.ANSWERING), 40);
        signal(history, states, AppSignal.of(AppState.FAILING), 10);
        signal(history, states, AppSignal.of(AppState.ANSWERING), 110);

        assertThat(byState(history).totals()).isEqualTo(new StateHistory.Seconds(300, 100, 500, 0, 0));
        assertThat(byState(history).incidents()).isOne();
        assertThat(byState(history).percent()).isEqualTo(75.0);
        assertThat(summary(history).percent()).isEqualTo(75.0);
        assertThat(summary(history).outages()).isOne();
        assertThat(summary(history).totals().upSeconds()).isEqualTo(300);
    }

    @Test
    void aCrashLoopThatIsStoredAsPlainObservationsIsOneIncident() throws IOException {
        AppTimeline observations = new AppTimeline();
        append(observations, State.UP, 100);
        for (int i = 0; i < 16; i++) {
            append(observations, State.DOWN, 5);
            append(observations, i % 2 == 0 ? State.UP : State.DEGRADED, 3);
        }
        append(observations, State.UP, 57);
        append(observations, State.DOWN, 10);
        append(observations, State.PLANNED, 5);
        append(observations, State.DOWN, 10);
        append(observations, State.UP, 50);
        AvailabilityLog.Builder log = AvailabilityLog.newBuilder().setClusterId("cluster");
        log.addAppsBuilder()
                .setSubject(SHOP)
                .addAllSpans(observations.spans())
                .addStates(AvailabilitySpans.during(span(State.UP), now - 20, now));
        Path file = Files.createDirectories(root.resolve("usage")).resolve("availability");
        try (OutputStream out = new GZIPOutputStream(Files.newOutputStream(file))) {
            log.build().writeTo(out);
        }

        AvailabilityHistory history = new AvailabilityHistory(root);
        observe(AppState.ANSWERING, 10, history);
        history.save();

        assertThat(summary(history).history().incidents()).isEqualTo(3);
        assertThat(summary(history).history().totals()).isEqualTo(new StateHistory.Seconds(30, 145, 190, 5, 0));
        assertThat(AvailabilityHistory.saved(root).getApps(0).getSpansList()).isEmpty();
        assertThat(summary(new AvailabilityHistory(root))).isEqualTo(summary(history));
    }

    @Test
    void aRestartOfTheManagerDoesNotSplitAnIncident() {
        AvailabilityHistory history = new AvailabilityHistory(root);
        signal(history, new AppStates(), AppSignal.of(AppState.FAILING), 100);
        history.save();
        now += 100;
        history = new AvailabilityHistory(root);
        signal(history, new AppStates(), AppSignal.of(AppState.FAILING), 100);

        assertThat(byState(history).incidents()).isOne();
        assertThat(byState(history).totals()).isEqualTo(new StateHistory.Seconds(0, 180, 0, 0, 110));
    }

    @Test
    void aPowerCutKeepsTheOutagesAndIsNeitherUpNorDown() {
        AvailabilityHistory history = new AvailabilityHistory(root);
        observe(AppState.STOPPED, 20, history);
        observe(null, 50, history);
        observe(AppState.FAILING, 100, history);
        observe(AppState.ANSWERING, 10, history);
        now += 3600;
        history = new AvailabilityHistory(root);
        observe(AppState.ANSWERING, 190, history);

        assertThat(summary(history).totals()).isEqualTo(new Totals(200, 100, 20, 3600));
        assertThat(summary(history).percent()).isEqualTo(66.66);
        assertThat(summary(history).periods())
                .map(period -> period.state().name())
                .containsExactly("UNOBSERVED", "DOWN", "REMOVED", "PLANNED");
    }

    @Test
    void anotherManagerOfTheClusterFillsAGap() {
        AvailabilityHistory oak = new AvailabilityHistory(root.resolve("oak"));
        AvailabilityHistory elm = new AvailabilityHistory(root.resolve("elm"));
        observe(AppState.FAILING, 50, oak, elm);
        observe(AppState.FAILING, 50, elm);
        observe(AppState.ANSWERING, 50, elm);
        observe(AppState.ANSWERING, 50, oak, elm);

        oak.merge(elm.log().toBuilder().setClusterId("other").build());
        assertThat(summary(oak).totals()).isEqualTo(new Totals(50, 50, 0, 100));
        oak.merge(elm.log());
        assertThat(oak.log()).isEqualTo(elm.log());
    }

    @ParameterizedTest
    @ValueSource(ints = {-400 * DAY, 400 * DAY})
    void aWrongClockExpiresNothing(int error) {
        AvailabilityHistory history = new AvailabilityHistory(root);
        observe(AppState.FAILING, 50, history);
        now += error;
        observe(AppState.ANSWERING, 100, history);
        now -= error;
        observe(AppState.ANSWERING, 20, history);
        assertThat(summary(history).totals())
                .extracting(Totals::upSeconds, Totals::downSeconds)
                .containsExactly(20L, 50L);
    }

    @Test
    void aDamagedFileBeginsANewHistory() throws IOException {
        observe(AppState.FAILING, 50, new AvailabilityHistory(root));
        Path file = root.resolve("usage/availability");
        Files.write(file, Arrays.copyOf(Files.readAllBytes(file), 30));
        AvailabilityHistory history = new AvailabilityHistory(root);
        observe(AppState.ANSWERING, 20, history);
        assertThat(summary(history).totals()).isEqualTo(new Totals(20, 0, 0, 0));
    }

    @Test
    void flappingIsBoundedAndKeepsItsTotalsAndTheLongOutage() {
        AppTimeline timeline = new AppTimeline();
        append(timeline, State.DOWN, DAY);
        for (int i = 0; i < 1000; i++) {
            append(timeline, State.UP, 20);
            now += 3;
            append(timeline, State.DOWN, 5);
            timeline.trim(50);
        }
        assertThat(timeline.size()).isEqualTo(50);
        assertThat(summary(timeline).totals()).isEqualTo(new Totals(20_000, DAY + 5000, 0, 3000));
        assertThat(summary(timeline).outages()).isEqualTo(1001);
        assertThat(summary(timeline).periods().getLast().state()).isEqualTo(AppAvailability.State.DOWN);
    }

    @Test
    void keepsThirtyDays() {
        AppTimeline timeline = new AppTimeline();
        for (int day = 0; day < 60; day++) {
            append(timeline, State.DOWN, 60);
            append(timeline, State.UP, DAY - 60);
            timeline.trim(500);
        }
        assertThat(timeline.size()).isEqualTo(62);
        assertThat(summary(timeline).days()).hasSize(30).containsOnly(new Totals(DAY - 60, 60, 0, 0));
    }
}
