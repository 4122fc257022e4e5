package io.skep.network.dns;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.common.network.Subnet;
import io.skep.property.Between;
import io.skep.property.Length;
import io.skep.property.Property;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.net.InetAddress;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.List;
import java.util.Optional;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.xbill.DNS.Message;
import org.xbill.DNS.Rcode;
import org.xbill.DNS.Section;
import org.xbill.DNS.Type;

@Tag("parser")
final class DnsQuestionTest {
    private static byte[] message(String name, int type, int more) {
        ByteArrayOutputStream out = new ByteArrayOutputStream();
        out.writeBytes(new byte[] {0x12, 0x34, 1, 0, 0, 1, 0, 0, 0, 0, 0, (byte) more});
        for (String label : name.split("\\.", -1)) {
            out.write(label.length());
            out.writeBytes(label.getBytes(StandardCharsets.US_ASCII));
        }
        out.writeBytes(new byte[] {0, (byte) (type >> 8), (byte) type, 0, 1});
        return out.toByteArray();
    }

    private static DnsQuestion parsed(byte[] message) {
        return DnsQuestion.parse(message).orElseThrow();
    }

    @Test
    void parsesQueryAndBuildsResponse() {
        DnsQuestion question = parsed(message("Web.Hive", Type.A, 0));
        assertThat(question.name()).isEqualTo("web.hive");
        byte[] answer =
                question.addressResponse(List.of(Subnet.address("10.0.0.9"), Subnet.address("fd00::9")), 600, true);
        assertThat(Arrays.copyOf(answer, 12)).containsExactly(0x12, 0x34, 0x81, 0x80, 0, 1, 0, 1, 0, 0, 0, 0);
        assertThat(Arrays.copyOfRange(answer, answer.length - 6, answer.length)).containsExactly(0, 4, 10, 0, 0, 9);
        assertThat(question.emptyResponse(Rcode.SERVFAIL)[3] & 0xf).isEqualTo(2);
    }

    @Test
    void truncatesOversizedUdpResponse() {
        DnsQuestion question = parsed(message("many", Type.A, 0));
        List<InetAddress> addresses = new ArrayList<>();
        for (int i = 0; i < 100; i++) {
            addresses.add(Subnet.parse("10.0.0.0/24").at(i));
        }
        byte[] datagram = question.addressResponse(addresses, 600, true);
        assertThat(datagram[2] & 2).isEqualTo(2);
        assertThat(datagram.length).isLessThan(512);
        assertThat(question.addressResponse(addresses, 600, false)).hasSizeGreaterThan(1600);
    }

    @Test
    void responsesAreValidMessages() throws IOException {
        DnsQuestion question = parsed(message("Web.Hive", Type.PTR, 0));

        Message negative = new Message(question.negativeResponse(Rcode.NXDOMAIN, "hive", 5));
        assertThat(negative.getRcode()).isEqualTo(Rcode.NXDOMAIN);
        assertThat(negative.getQuestion().getName()).hasToString("Web.Hive.");
        assertThat(negative.getSection(Section.AUTHORITY).getFirst().rdataToString())
                .isEqualTo("hive. hostmaster.hive. 1 5 5 5 5");
        assertThat(answers(question.pointerResponse("a".repeat(70) + ".net", 5, true)))
                .containsExactly("a".repeat(63) + ".net.");
        assertThat(answers(question.pointerResponse("a..b", 5, true))).isEmpty();
        assertThat(answers(DnsQuestion.of("web", Type.TXT).textResponse("word")))
                .containsExactly("word");
    }

    private static List<String> answers(byte[] response) throws IOException {
        return new Message(response)
                .getSection(Section.ANSWER).stream()
                        .map(each -> each.rdataToString())
                        .toList();
    }

    @Test
    void parsesReverseLookupAddress() {
        assertThat(parsed(message("0.10.in-addr.arpa", Type.PTR, 0)).reverseLookupAddress())
                .isEmpty();
        assertThat(parsed(message("9.0.0.10.in-addr.arpa", Type.PTR, 0)).reverseLookupAddress())
                .contains(Subnet.address("10.0.0.9"));
        assertThat(parsed(message("9." + "0.".repeat(29) + "d.f.ip6.arpa", Type.PTR, 0))
                        .reverseLookupAddress())
                .contains(Subnet.address("fd00::9"));
        assertThat(parsed(message("999.0.0.10.in-addr.arpa", Type.PTR, 0)).reverseLookupAddress())
                .isEqualTo(Optional.empty());
        assertThat(parsed(message("x." + "0.".repeat(31) + "ip6.arpa", Type.PTR, 0))
                        .reverseLookupAddress())
                .isEmpty();
    }

    @Property
    void toleratesArbitraryBytes(@Length(max = 80) byte[] message) {
        DnsQuestion.parse(message).ifPresent(parsed -> assertRefusalEchoes(parsed, message));

        // The same bytes as the additional section of a valid query.
        ByteArrayOutputStream extended = new ByteArrayOutputStream();
        extended.writeBytes(message("9.0.0.10.in-addr.arpa", Type.PTR, 1));
        extended.writeBytes(message);
        DnsQuestion query = parsed(extended.toByteArray());
        assertThat(query.reverseLookupAddress()).contains(Subnet.address("10.0.0.9"));
        assertRefusalEchoes(query, extended.toByteArray());
    }

    @Property
    void toleratesMalformedQuery(@Between(max = 60) int at, byte value, @Between(max = 60) int length) {
        byte[] message = message("9.0.0.10.in-addr.arpa.of.somebody", Type.PTR, 1);
        message[Math.min(at, message.length - 1)] = value;
        DnsQuestion.parse(Arrays.copyOf(message, length)).ifPresent(question -> {
            assertThat(question.reverseLookupAddress()).isEmpty();
            assertRefusalEchoes(question, message);
        });
    }

    private static void assertRefusalEchoes(DnsQuestion query, byte[] message) {
        byte[] response = query.emptyResponse(Rcode.REFUSED);
        assertThat(response).startsWith(message[0], message[1]);
        assertThat(response[3] & 0xf).isEqualTo(Rcode.REFUSED);
        assertThat(Arrays.copyOfRange(response, 12, response.length))
                .isNotEmpty()
                .isEqualTo(Arrays.copyOfRange(message, 12, response.length));
    }
}
