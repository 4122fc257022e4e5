package io.skep.gossip;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import java.util.List;
import org.junit.jupiter.api.Test;

final class BroadcastQueueTest {
    @Test
    void aDatagramKeepsTheOrderOfItsChanges() {
        List<String> changes = List.of("put new", "delete the old record", "put two");
        BroadcastQueue queue = new BroadcastQueue();
        changes.forEach(change -> queue.add(change, ByteString.copyFromUtf8(change), 0));

        assertThat(queue.take(1400, 8, 1)).map(ByteString::toStringUtf8).isEqualTo(changes);
    }
}
