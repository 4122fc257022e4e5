package io.skep.gossip;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.skep.gossip.MemberlistMessage.Ack;
import io.skep.gossip.MemberlistMessage.Alive;
import io.skep.gossip.MemberlistMessage.Dead;
import io.skep.gossip.MemberlistMessage.Failure;
import io.skep.gossip.MemberlistMessage.IndirectPing;
import io.skep.gossip.MemberlistMessage.Nack;
import io.skep.gossip.MemberlistMessage.NodeState;
import io.skep.gossip.MemberlistMessage.Ping;
import io.skep.gossip.MemberlistMessage.PushPull;
import io.skep.gossip.MemberlistMessage.State;
import io.skep.gossip.MemberlistMessage.Suspect;
import io.skep.gossip.MemberlistMessage.User;
import io.skep.property.From;
import io.skep.property.Generator;
import io.skep.property.Generators;
import io.skep.property.Property;
import java.io.ByteArrayOutputStream;
import java.net.InetSocketAddress;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Tests the codec against bytes written by Docker Engines. */
@Tag("parser")
class MemberlistCodecTest {
    private static final InetSocketAddress ADDRESS = new InetSocketAddress("10.0.0.1", 7946);
    private static final ByteString VERSIONS = ByteString.fromHex("010502000000");
    private static final String PING = "0085a44e6f6465a26e31a55365714e6f07aa536f7572636541646472a40a000001"
            + "aa536f757263654e6f6465a26e30aa536f75726365506f7274cd1f0a";
    private static final NodeState NODE = new NodeState("n1", ADDRESS, ByteString.EMPTY, 1, State.ALIVE, VERSIONS);

    private static final Map<String, MemberlistMessage> DATAGRAMS = Map.of(
            PING,
            new Ping(7, "n1", ADDRESS, "n0"),
            "0188a44e61636bc3a44e6f6465a26e31a4506f7274cd1f0aa55365714e6f07aa536f7572636541646472a40a000001"
                    + "aa536f757263654e6f6465a26e30aa536f75726365506f7274cd1f0aa6546172676574a40a000001",
            new IndirectPing(7, ADDRESS, "n1", true, ADDRESS, "n0"),
            "0282a75061796c6f6164c0a55365714e6f07",
            new Ack(7),
            "0b81a55365714e6f07",
            new Nack(7),
            "0383a446726f6da26e30ab496e6361726e6174696f6e01a44e6f6465a26e31",
            new Suspect(1, "n1", "n0"),
            "0583a446726f6da26e30ab496e6361726e6174696f6e01a44e6f6465a26e31",
            new Dead(1, "n1", "n0"),
            "0486a441646472a40a000001ab496e6361726e6174696f6e01a44d657461a0a44e6f6465a26e31a4506f7274cd1f0a"
                    + "a356736ea6010502000000",
            new Alive(1, "n1", ADDRESS, ByteString.EMPTY, VERSIONS),
            "08080806",
            new User(ByteString.fromHex("080806")));

    private static final String NODE_BYTES = "87a441646472a40a000001ab496e6361726e6174696f6e01a44d657461a0"
            + "a44e616d65a26e31a4506f7274cd1f0aa5537461746500a356736ea6010502000000";
    private static final String PUSH_PULL = "0683a44a6f696ec3a54e6f64657302ac5573657253746174654c656e";

    @Test
    void datagramsMatchDockerEngine() {
        DATAGRAMS.forEach((hex, message) -> {
            assertThat(HexFormat.of().formatHex(MemberlistCodec.encodeDatagram(message)))
                    .isEqualTo(hex);
            assertThat(MemberlistCodec.readDatagram(bytes(hex))).containsExactly(message);
        });
    }

    @Test
    void streamsMatchOldAndNewDockerEngines() {
        ByteString user = ByteString.copyFrom(new byte[200]);
        PushPull exchange = new PushPull(true, List.of(NODE, NODE), user);
        String tail = NODE_BYTES + NODE_BYTES + "00".repeat(200);
        assertThat(HexFormat.of().formatHex(MemberlistCodec.encodeStream(exchange)))
                .isEqualTo(PUSH_PULL + "ccc8" + tail);
        assertThat(MemberlistCodec.readStream(bytes(PUSH_PULL + "ccc8" + tail))).isEqualTo(exchange);
        assertThat(MemberlistCodec.readStream(bytes(PUSH_PULL + "d100c8" + tail)))
                .isEqualTo(exchange);
        assertThat(MemberlistCodec.readStream(bytes("0d81a54572726f72a4626f6f6d")))
                .isEqualTo(new Failure("boom"));
        User message = new User(ByteString.copyFrom(new byte[40_000]));
        assertThat(MemberlistCodec.readStream(ByteBuffer.wrap(MemberlistCodec.encodeStream(message))))
                .isEqualTo(message);
    }

    @Test
    void readsCompoundMessages() {
        List<MemberlistMessage> messages = List.copyOf(DATAGRAMS.values());
        byte[] compound = MemberlistCodec.compound(messages.stream()
                .map(message -> ByteString.copyFrom(MemberlistCodec.encodeDatagram(message)))
                .toList());
        assertThat(MemberlistCodec.readDatagram(ByteBuffer.wrap(compound))).isEqualTo(messages);
        // Only the truncated message is lost.
        assertThat(MemberlistCodec.readDatagram(ByteBuffer.wrap(compound, 0, compound.length - 1)))
                .isEqualTo(messages.subList(0, messages.size() - 1));
    }

    @Test
    void checksumsAreChecked() {
        assertThat(MemberlistCodec.readDatagram(bytes("0cd0e8a797080806")))
                .containsExactly(new User(ByteString.fromHex("0806")));
        assertThatThrownBy(() -> MemberlistCodec.readDatagram(bytes("0cd0e8a797080807")))
                .hasMessageContaining("checksum");
    }

    @Test
    void readsCompressedMessages() {
        byte[] packed = LzwTest.compress(HexFormat.of().parseHex(PING));
        ByteArrayOutputStream message = new ByteArrayOutputStream();
        message.write(9);
        new MsgpackMap.Writer(message, 2).number("Algo", 0).bytes("Buf", packed);
        assertThat(MemberlistCodec.readDatagram(ByteBuffer.wrap(message.toByteArray())))
                .containsExactly(new Ping(7, "n1", ADDRESS, "n0"));
    }

    @Property(tries = 4000)
    void decodesOrRejectsArbitraryBytes(byte[] bytes) {
        readsOrRefuses(bytes);
    }

    @Property(tries = 4000)
    void decodesOrRejectsCorruptMessages(@From("damaged") byte[] bytes) {
        readsOrRefuses(bytes);
    }

    Generator<byte[]> damaged() {
        List<byte[]> samples = Stream.concat(
                        DATAGRAMS.keySet().stream(),
                        Stream.of(
                                PUSH_PULL + "05" + NODE_BYTES + NODE_BYTES + "0102030405",
                                "0982a4416c676f00a3427566a700c3081c483020"))
                .sorted()
                .map(hex -> HexFormat.of().parseHex(hex))
                .toList();
        Generator<Integer> places = Generators.integers(0, 200);
        Generator<Byte> markers =
                Generators.of(0xdf, 0xdb, 0xdd, 0xff, 0x9f, 0x8f).map(Integer::byteValue);
        return random -> {
            byte[] damaged = Generators.of(samples).next(random).clone();
            damaged[places.next(random) % damaged.length] = Generators.bytes().next(random);
            damaged[places.next(random) % damaged.length] = markers.next(random);
            return damaged;
        };
    }

    private static void readsOrRefuses(byte[] bytes) {
        try {
            assertThat(MemberlistCodec.readDatagram(ByteBuffer.wrap(bytes))).hasSizeLessThanOrEqualTo(255);
        } catch (MalformedMessageException e) {
            assertThat(e).hasMessageNotContaining("\n");
        }
        try {
            assertThat(MemberlistCodec.readStream(ByteBuffer.wrap(bytes))).isNotNull();
        } catch (MalformedMessageException e) {
            assertThat(e).hasMessageNotContaining("\n");
        }
    }

    private static ByteBuffer bytes(String hex) {
        return ByteBuffer.wrap(HexFormat.of().parseHex(hex));
    }
}
