package io.skep.gossip;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.skep.gossip.TableEntry.EntryKey;
import java.util.Random;
import org.junit.jupiter.api.Test;

final class NetworkTableTest {
    @Test
    void checksumDependsOnlyOnTheLiveEntries() {
        Random random = new Random(1);
        NetworkTable table = new NetworkTable();
        for (int time = 1; time <= 2000; time++) {
            EntryKey key = new EntryKey("table", "key" + random.nextInt(20));
            String owner = "node" + random.nextInt(5);
            switch (random.nextInt(8)) {
                case 0 -> table.remove(key);
                case 1 -> table.removeIf(entry -> entry.owner().equals(owner), (_, _) -> {});
                case 2 -> table.put(key, new TableEntry(time, owner, ByteString.EMPTY, time + 10));
                default -> table.put(key, new TableEntry(time, owner, ByteString.EMPTY));
            }
            long now = time;
            table.reap(now);

            NetworkTable live = new NetworkTable();
            table.forEach((each, entry) -> {
                assertThat(entry.reapAtMillis()).isGreaterThan(now);
                if (!entry.isTombstone()) {
                    live.put(each, entry);
                }
            });
            assertThat(table.checksum()).isEqualTo(live.checksum());
            assertThat(table.checksum() == 0).isEqualTo(live.size() == 0);
        }
    }
}
