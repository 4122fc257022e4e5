package io.skep.task.observer;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.control.model.TaskSockets;
import io.skep.wire.BrokenStep;
import io.skep.wire.BrokenStep.Step;
import io.skep.wire.ListeningSocket;
import io.skep.wire.Reachability;
import java.time.Duration;
import java.util.List;
import java.util.Set;
import java.util.function.IntFunction;
import java.util.stream.Collectors;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class ReachabilityFilterTest {
    private static final int PUBLISHED = 8080;

    private ReachabilityFilter filter = new ReachabilityFilter(null, ReachabilityFilterTest::isPublished);
    private Reachability report = Reachability.getDefaultInstance();
    private List<BrokenStep> broken = List.of();
    private int now;
    private int changes;

    private static boolean isPublished(ListeningSocket socket) {
        return socket.getPort() == PUBLISHED;
    }

    private void observe(int seconds, int... ports) {
        observe(seconds, _ -> IntStream.of(ports));
    }

    private void observe(int seconds, IntFunction<IntStream> portsAtSecond) {
        for (int end = now + seconds; now < end; now += 2) {
            Set<ListeningSocket> sockets = portsAtSecond
                    .apply(now)
                    .mapToObj(port -> ListeningSocket.newBuilder().setPort(port).build())
                    .collect(Collectors.toSet());
            Reachability next = filter.add(sockets, broken, Duration.ofSeconds(now));
            changes += next.equals(report) ? 0 : 1;
            report = next;
        }
    }

    private List<Integer> ports() {
        return report.getListeningList().stream().map(ListeningSocket::getPort).toList();
    }

    private static List<BrokenStep> broken(Step step) {
        return List.of(
                BrokenStep.newBuilder().setStep(step).setMessage("is broken").build());
    }

    @Test
    void aPublishedPortCountsAtOnceAndItsLossOnlyIfItLasts() {
        observe(90);
        observe(2, PUBLISHED);
        assertThat(report.getListening(0).getStartupSeconds()).isEqualTo(90);
        Reachability healthy = report;

        observe(14);
        observe(2, PUBLISHED);
        assertThat(changes).isEqualTo(1);
        observe(18);
        assertThat(ports()).isEmpty();

        observe(3600);
        observe(2, PUBLISHED);
        assertThat(report).isEqualTo(healthy);
    }

    @Test
    void socketsThatComeAndGoChangeNothing() {
        observe(3600, second -> IntStream.of(PUBLISHED, 40000 + second / 100, 2000 + second / 6));

        assertThat(ports()).containsExactly(PUBLISHED);
        // The start, and the end of the one such socket that it included.
        assertThat(changes).isEqualTo(2);
    }

    @Test
    void theSocketsOfAStartCountAtOnceHoweverLongItTook() {
        observe(900, 40000);
        assertThat(filter.hasServed()).isFalse();

        observe(2, 5432, 9187, 40000);
        assertThat(ports()).contains(5432, 9187);
        assertThat(report.getListeningList()).noneMatch(ListeningSocket::getOnDemand);
    }

    @Test
    void aTemporaryServerOnLoopbackDoesNotDelayTheRealOne() {
        Set<ListeningSocket> temporary = Set.of(ListeningSocket.newBuilder()
                .setAddress("127.0.0.1")
                .setPort(5432)
                .build());
        for (; now < 20; now += 2) {
            report = filter.add(temporary, broken, Duration.ofSeconds(now));
        }
        observe(4);
        observe(2, 5432);

        assertThat(new TaskSockets(report.getListeningList()).binding(5432)).isEqualTo(TaskSockets.Binding.REACHABLE);
    }

    @Test
    void aSocketThatOpensLongAfterTheStartIsMarked() {
        observe(900, PUBLISHED);
        observe(8, PUBLISHED, 25565);
        assertThat(ports()).containsExactly(PUBLISHED);

        observe(2, PUBLISHED, 25565);
        assertThat(report.getListeningList()).map(ListeningSocket::getOnDemand).containsExactly(false, true);

        changes = 0;
        filter = new ReachabilityFilter(report, ReachabilityFilterTest::isPublished);
        observe(60, PUBLISHED, 25565);
        assertThat(changes).isZero();
    }

    @Test
    void aSocketThatKeepsReturningIsSoonIgnored() {
        observe(3600, second -> second % 120 < 60 ? IntStream.of(PUBLISHED, 9000) : IntStream.of(PUBLISHED));
        assertThat(changes).isLessThan(10);
        changes = 0;

        observe(3600, second -> second % 120 < 60 ? IntStream.of(PUBLISHED, 9000) : IntStream.of(PUBLISHED));
        assertThat(changes).isZero();
    }

    @Test
    void theLastUnpublishedPortCountsAtOnceWhenItReturns() {
        for (int i = 0; i < 10; i++) {
            observe(i == 0 ? 10 : 2, 5432);
            assertThat(ports()).containsExactly(5432);
            observe(18);
            assertThat(ports()).isEmpty();
        }
    }

    @Test
    void theReportIsBoundedAndPrefersPublishedPorts() {
        observe(20, _ -> IntStream.range(1000, 3000));
        observe(20, _ -> IntStream.concat(IntStream.range(1000, 3000), IntStream.of(PUBLISHED)));

        assertThat(ports()).hasSize(32).contains(PUBLISHED).isSorted();
        assertThat(changes).isEqualTo(2);
    }

    @Test
    void aBrokenStepMustLastAndEndsAtOnce() {
        broken = broken(Step.PROCESS);
        observe(8);
        assertThat(report.getBrokenList()).isEmpty();
        observe(2);
        assertThat(report.getBrokenList()).isEqualTo(broken);
        assertThat(filter.isUndecided()).isFalse();

        broken = List.of();
        observe(2);
        assertThat(report.getBrokenList()).isEmpty();
    }

    @Test
    void aRestartGetsTheTimeOfAStartButOnlyOnce() {
        observe(10, PUBLISHED);
        broken = broken(Step.NAME);
        filter.restarted(Duration.ofSeconds(now));
        observe(30);
        assertThat(changes).isEqualTo(1);

        filter.restarted(Duration.ofSeconds(now));
        observe(12);
        assertThat(ports()).isEmpty();
        assertThat(report.getBrokenList()).isEqualTo(broken);
    }

    @Test
    void aNewDaemonContinuesWithTheSameReport() {
        broken = broken(Step.PROCESS);
        observe(4);
        observe(20, PUBLISHED, 9000);
        changes = 0;

        filter = new ReachabilityFilter(report, ReachabilityFilterTest::isPublished);
        observe(60, PUBLISHED, 9000);

        assertThat(changes).isZero();
    }
}
