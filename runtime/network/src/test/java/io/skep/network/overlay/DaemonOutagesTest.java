package io.skep.network.overlay;

import static org.assertj.core.api.Assertions.assertThat;

import java.util.ArrayList;
import java.util.List;
import java.util.NavigableMap;
import java.util.TreeMap;
import org.junit.jupiter.api.Test;

class DaemonOutagesTest {
    private final NavigableMap<Integer, Runnable> scheduled = new TreeMap<>();
    private final List<String> events = new ArrayList<>();
    private int nowSeconds;
    private final DaemonOutages outages =
            new DaemonOutages((millis, work) -> scheduled.put(nowSeconds + millis / 1000, work));

    private void advanceTo(int seconds) {
        while (!scheduled.isEmpty() && scheduled.firstKey() <= seconds) {
            nowSeconds = scheduled.firstKey();
            scheduled.pollFirstEntry().getValue().run();
        }
        nowSeconds = seconds;
    }

    private void begin(int seconds, String node) {
        advanceTo(seconds);
        outages.begin(
                node, () -> events.add(nowSeconds + " ping " + node), () -> events.add(nowSeconds + " end " + node));
    }

    @Test
    void aSecondRestartGetsTheFullTime() {
        begin(0, "oak");
        begin(10, "elm");
        begin(55, "oak");
        advanceTo(200);

        assertThat(events).containsExactly("2 ping oak", "12 ping elm", "57 ping oak", "70 end elm", "115 end oak");
        assertThat(outages.isEmpty()).isTrue();
    }
}
