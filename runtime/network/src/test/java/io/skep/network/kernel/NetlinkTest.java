package io.skep.network.kernel;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.property.Between;
import io.skep.property.Length;
import io.skep.property.Property;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.util.HexFormat;
import java.util.List;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("parser")
final class NetlinkTest {
    private static final int LINK_NAME = 3;

    /** Returns two responses, built as requests because the format is the same. */
    private static byte[] messages() {
        byte[] one = new NetlinkMessage(16, 2)
                .link(0, 7, 1, 0)
                .attribute(LINK_NAME, "eth7")
                .finish(5);
        return ByteBuffer.allocate(2 * one.length).put(one).put(one).array();
    }

    private static List<Netlink.Response> answers(byte[] bytes) {
        return Netlink.responses(ByteBuffer.wrap(bytes).order(ByteOrder.nativeOrder()));
    }

    @Test
    void parsesResponses() {
        assertThat(answers(messages())).hasSize(2).allSatisfy(answer -> {
            assertThat(answer.type()).isEqualTo(16);
            assertThat(answer.sequence()).isEqualTo(5);
            assertThat(Netlink.link(answer.body().duplicate().order(ByteOrder.nativeOrder())))
                    .returns(7, Netlink.Link::index)
                    .returns("eth7", Netlink.Link::name);
        });
    }

    private static String attributes(NetlinkMessage message) {
        byte[] sent = message.finish(1);
        // Skip the netlink header and struct ifinfomsg.
        return HexFormat.of().formatHex(sent, 32, sent.length);
    }

    /** Compares with the bytes that iproute2 sends, because many kernels lack these interface types. */
    @Test
    void subInterfaceRequestsMatchIproute2() throws IOException {
        assertThat(attributes(Netlink.vlan("d0.50", 3, 50)))
                .contains("0800050003000000")
                .endsWith("0600010032000000");
        SubInterfaces.SubInterface branch =
                new SubInterfaces.SubInterface("d0", SubInterfaces.IPVLAN, 2, 2, "iv0", "", List.of(), 0);
        assertThat(attributes(SubInterfaces.message(branch, 3, 7))).endsWith("06000100020000000600020002000000");
    }

    @Property
    void skipsMalformedResponses(@Between(max = 87) int at, byte value, @Between(max = 88) int length) {
        byte[] messages = messages();
        messages[at % messages.length] = value;
        requireWithin(java.util.Arrays.copyOf(messages, Math.min(length, messages.length)));
    }

    @Property
    void toleratesArbitraryBytes(@Length(max = 100) byte[] bytes) {
        requireWithin(bytes);
    }

    private static void requireWithin(byte[] bytes) {
        int taken = 0;
        for (Netlink.Response answer : answers(bytes)) {
            taken += answer.body().remaining() + 16;
            for (Netlink.Attribute attribute : Netlink.attributes(answer.body())) {
                assertThat(attribute.text()).isNotNull();
            }
        }
        assertThat(taken).isLessThanOrEqualTo(bytes.length);
    }
}
