package io.skep.common;

import static io.skep.common.NodeCondition.Type.DISK_FULL;
import static io.skep.common.NodeCondition.Type.PORT_CONFLICT;
import static org.assertj.core.api.Assertions.assertThat;

import java.time.Instant;
import java.util.ArrayList;
import java.util.List;
import java.util.stream.IntStream;
import org.junit.jupiter.api.Test;

class NodeConditionsTest {
    private Instant now = Instant.EPOCH;
    private final NodeConditions conditions = new NodeConditions(() -> now);

    private static NodeCondition port(int port, String message) {
        return new NodeCondition(PORT_CONFLICT, port + "/tcp", message, "free the port");
    }

    @Test
    void reportsEachChangeOnce() {
        List<String> changes = new ArrayList<>();
        conditions.listen((raised, cleared) -> {
            raised.forEach(condition -> changes.add("+" + condition.message()));
            cleared.forEach(condition -> changes.add("-" + condition.message()));
        });

        conditions.raise(port(80, "a"));
        conditions.raise(port(80, "a"));
        conditions.raise(port(80, "b"));
        conditions.replace(PORT_CONFLICT, List.of(port(81, "c")));
        conditions.clear(PORT_CONFLICT, "80/tcp");
        conditions.clear(PORT_CONFLICT, "81/tcp");

        assertThat(changes).containsExactly("+a", "+b", "+c", "-b", "-c");
        assertThat(conditions.all()).isEmpty();
    }

    @Test
    void keepsTheStartTimeWhenTheMessageChanges() {
        conditions.raise(port(80, "a"));
        now = now.plusSeconds(60);
        conditions.raise(port(80, "b"));

        assertThat(conditions.all()).containsExactly(new NodeConditions.Active(port(80, "b"), Instant.EPOCH));
    }

    @Test
    void manyConditionsOfOneTypeDoNotDisplaceAnother() {
        conditions.replace(
                PORT_CONFLICT,
                IntStream.range(0, 100).mapToObj(n -> port(n, "")).toList());
        conditions.raise(new NodeCondition(DISK_FULL, "/", "full", ""));

        assertThat(conditions.all()).hasSize(NodeConditions.PER_TYPE_MAX + 1);
        assertThat(conditions.all().getFirst().condition().type()).isEqualTo(DISK_FULL);
    }
}
