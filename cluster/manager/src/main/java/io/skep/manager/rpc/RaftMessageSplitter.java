package io.skep.manager.rpc;

import com.google.protobuf.ByteString;
import io.skep.wire.RaftMessage;
import io.skep.wire.RaftPart;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;

/**
 * Splits the large messages of one stream into parts. Not thread-safe.
 *
 * <p>Sending one can take longer than an election timeout, so the last heartbeat is repeated before each part. Raft
 * tolerates duplicates. A newer heartbeat must not overtake the message: its response would report the entries as lost.
 */
final class RaftMessageSplitter {
    static final int PART_BYTES = 256 << 10;

    private @Nullable RaftMessage heartbeat;

    /** Returns what to send for the next message. */
    List<RaftMessage> split(RaftMessage message) {
        if (message.hasHeartbeat()) {
            heartbeat = message;
        }
        if (message.getSerializedSize() <= PART_BYTES) {
            return List.of(message);
        }
        List<RaftMessage> messages = new ArrayList<>();
        ByteString bytes = message.toByteString();
        for (int from = 0; from < bytes.size(); from += PART_BYTES) {
            if (heartbeat != null && heartbeat.getTerm() == message.getTerm()) {
                messages.add(heartbeat);
            }
            int to = Math.min(bytes.size(), from + PART_BYTES);
            messages.add(RaftMessage.newBuilder()
                    .setPart(RaftPart.newBuilder()
                            .setData(bytes.substring(from, to))
                            .setLast(to == bytes.size()))
                    .build());
        }
        return messages;
    }
}
