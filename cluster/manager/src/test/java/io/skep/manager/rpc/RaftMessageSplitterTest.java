package io.skep.manager.rpc;

import static org.assertj.core.api.Assertions.assertThat;

import com.google.protobuf.ByteString;
import io.skep.wire.RaftHeartbeat;
import io.skep.wire.RaftMessage;
import java.util.List;
import org.junit.jupiter.api.Test;

final class RaftMessageSplitterTest {
    @Test
    void theLastHeartbeatOfTheTermPrecedesEachPart() {
        RaftMessageSplitter splitter = new RaftMessageSplitter();
        RaftMessage heartbeat = RaftMessage.newBuilder()
                .setTerm(2)
                .setHeartbeat(RaftHeartbeat.newBuilder().setRound(7))
                .build();
        RaftMessage.Builder append = RaftMessage.newBuilder().setTerm(2);
        append.getAppendBuilder()
                .addEntriesBuilder()
                .setData(ByteString.copyFrom(new byte[RaftMessageSplitter.PART_BYTES]));

        assertThat(splitter.split(heartbeat)).containsExactly(heartbeat);
        List<RaftMessage> sent = splitter.split(append.build());

        assertThat(sent).map(heartbeat::equals).containsExactly(true, false, true, false);
        assertThat(sent).map(message -> message.getPart().getLast()).containsExactly(false, false, false, true);
        assertThat(sent.get(1).getPart().getData().concat(sent.get(3).getPart().getData()))
                .isEqualTo(append.build().toByteString());
        assertThat(splitter.split(append.setTerm(3).build())).hasSize(2).allMatch(RaftMessage::hasPart);
    }
}
