package io.skep.network.floating;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.network.Subnet;
import io.skep.network.floating.ElectionMessage.MessageType;
import java.net.InetAddress;
import java.util.Arrays;
import java.util.HexFormat;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

class ArpFramesTest {
    private static final InetAddress ADDRESS = Subnet.address("192.168.1.250");
    private static final String MAC = "02:00:00:00:00:01";

    @ParameterizedTest
    @CsvSource({"PROBE, 00000000, 00", "ANNOUNCE, c0a801fa, 01", "RELEASE, 00000000, 02"})
    void theWireFormatIsFixed(MessageType type, String senderAddress, String code) {
        ElectionMessage message = new ElectionMessage(type, 255, MAC);
        byte[] frame = ArpFrames.encode(message, ADDRESS);

        assertThat(HexFormat.of().formatHex(frame))
                .startsWith("ffffffffffff02000000000108060001080006040001020000000001" + senderAddress + "736b6570"
                        + code + "ffc0a801fa");
        assertThat(ArpFrames.decode(frame, ADDRESS)).contains(message);
        assertThat(ArpFrames.decode(frame, Subnet.address("192.168.1.251"))).isEmpty();
        assertThat(ArpFrames.decode(Arrays.copyOf(frame, 41), ADDRESS)).isEmpty();
    }

    @Test
    void ordinaryArpCountsOnlyIfItComesFromTheAddress() {
        String start = "ffffffffffff02000000000108060001080006040001020000000001";

        assertThat(ArpFrames.decode(HexFormat.of().parseHex(start + "c0a801fa000000000000c0a80101"), ADDRESS))
                .contains(new ElectionMessage(MessageType.IN_USE, 0, MAC));
        assertThat(ArpFrames.decode(HexFormat.of().parseHex(start + "c0a80101000000000000c0a801fa"), ADDRESS))
                .isEmpty();
    }
}
