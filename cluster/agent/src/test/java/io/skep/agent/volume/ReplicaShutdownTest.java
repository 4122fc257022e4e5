package io.skep.agent.volume;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.agent.exec.ReplicaDevice;
import io.skep.wire.ReplicaOrder;
import io.skep.wire.ReplicaOrder.Role;
import io.skep.wire.ReplicaPair;
import io.skep.wire.ReplicaPair.State;
import io.skep.wire.ReplicaReport;
import java.io.IOException;
import java.time.Duration;
import java.util.ArrayList;
import java.util.List;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class ReplicaShutdownTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', useHeadersInDisplayName = true, textBlock = """
            role    | state   | peer is primary | announced | leader | containers stop | replica goes down
            PRIMARY | IN_SYNC | false           | false     | true   | 0               | 0
            PRIMARY | ALONE   | false           | false     | true   | 30              | 30
            PRIMARY | SYNCING | false           | true      | true   | 90              | 90
            PRIMARY | ALONE   | false           | false     | false  | 0               | 0
            STANDBY | IN_SYNC | true            | false     | true   | 5               | 5
            STANDBY | IN_SYNC | true            | true      | true   | 0               | 90
            STANDBY | IN_SYNC | true            | false     | false  | 0               | 30
            STANDBY | IN_SYNC | false           | true      | true   | 0               | 0
            """)
    void waitsOnlyWhileThatCanHelp(
            Role role,
            State state,
            boolean peerPrimary,
            boolean announced,
            boolean responds,
            int stopSeconds,
            int downSeconds)
            throws IOException {
        ScriptedReplica replica = new ScriptedReplica(new ArrayList<>());
        replica.link = ReplicaDevice.Link.CONNECTED;
        replica.primary = role == Role.PRIMARY;
        replica.peerPrimary = peerPrimary;
        List<ReplicaReport.Event> events = new ArrayList<>();
        ReplicaShutdown shutdown =
                new ReplicaShutdown(replica, (report, _) -> events.add(report.getEvent()) && responds);
        ReplicaOrder order = ReplicaOrder.newBuilder()
                .setRole(role)
                .setPair(ReplicaPair.newBuilder()
                        .setState(state)
                        .setStandbyEstablished(true)
                        .setEpoch(7)
                        .setStoppingEpoch(announced ? 7 : 3))
                .build();

        int seconds = 0;
        while (shutdown.delaysContainers(order, Duration.ofSeconds(seconds))) {
            seconds++;
        }
        assertThat(seconds).isEqualTo(stopSeconds);
        while (shutdown.delaysReplica(order, Duration.ofSeconds(seconds))) {
            seconds++;
        }
        assertThat(seconds).isEqualTo(downSeconds);
        assertThat(events.contains(ReplicaReport.Event.STOPPING)).isEqualTo(role == Role.PRIMARY && !announced);
    }
}
