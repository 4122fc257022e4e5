package io.skep.gossip;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Test;

class GossipKeyringTest {
    private static final String PLAIN = "0085a44e6f6465a26e31a55365714e6f07aa536f7572636541646472a40a000001"
            + "aa536f757263654e6f6465a26e30aa536f75726365506f7274cd1f0a";
    private static final String NONCE = "101112131415161718191a1b";
    private static final String TEXT = "c4aba7e1602bd34d79ecf8a6a256a5513d1627e8438608dac4af4d63c30f11ad"
            + "d3737250f4d49879adcfb1ad78be61b1dad784599aa6eb871961e0a98d";

    @Test
    void encryptsLikeDockerEngine() {
        byte[] datagram = engine().encryptDatagram(HexFormat.of().parseHex(PLAIN));
        assertThat(hex(datagram)).isEqualTo("01" + NONCE + TEXT + "bf3bf130cde9cd9be88e3e251a642b70");
        byte[] stream = engine().encryptStream(HexFormat.of().parseHex(PLAIN));
        assertThat(hex(stream)).isEqualTo("0a0000005a01" + NONCE + TEXT + "a38539087c56ffac1b1effc19be07709");
        assertThat(GossipKeyring.length(ByteBuffer.wrap(stream))).isEqualTo(stream.length - GossipKeyring.HEAD_BYTES);
        GossipKeyring keyring = engine();
        assertThat(keyring.decryptDatagram(ByteBuffer.wrap(datagram)))
                .isEqualTo(ByteBuffer.wrap(HexFormat.of().parseHex(PLAIN)));
        assertThat(keyring.decryptStream(ByteBuffer.wrap(stream)))
                .isEqualTo(ByteBuffer.wrap(HexFormat.of().parseHex(PLAIN)));
    }

    @Test
    void interoperatesOneRotationApart() {
        GossipKeyring older = new GossipKeyring(List.of(key(3, 3), key(1, 1), key(2, 2)), new Random(1));
        GossipKeyring newer = new GossipKeyring(List.of(key(2, 2), key(3, 3), key(4, 4)), new Random(2));
        byte[] message = {1, 2, 3};
        assertThat(newer.decryptDatagram(ByteBuffer.wrap(older.encryptDatagram(message))))
                .isEqualTo(ByteBuffer.wrap(message));
        assertThat(older.decryptDatagram(ByteBuffer.wrap(newer.encryptDatagram(message))))
                .isEqualTo(ByteBuffer.wrap(message));
        // The middle key encrypts, so it alone is enough to decrypt.
        assertThat(new GossipKeyring(List.of(key(2, 0)), new Random(3))
                        .decryptDatagram(ByteBuffer.wrap(older.encryptDatagram(message))))
                .isEqualTo(ByteBuffer.wrap(message));
        GossipKeyring stranger = new GossipKeyring(List.of(key(9, 2)), new Random(4));
        assertThatThrownBy(() -> older.decryptDatagram(ByteBuffer.wrap(stranger.encryptDatagram(message))))
                .isInstanceOf(MalformedMessageException.class)
                .hasMessageContaining("no gossip key");
    }

    @Test
    void rejectsUnencryptedMessages() {
        GossipKeyring keyring = new GossipKeyring(List.of(key(1, 1)), new Random(1));
        for (String hex : List.of("", "01", "00".repeat(40), "02".repeat(40), PLAIN)) {
            assertThatThrownBy(() -> keyring.decryptDatagram(
                            ByteBuffer.wrap(HexFormat.of().parseHex(hex))))
                    .isInstanceOf(MalformedMessageException.class);
        }
        for (String head : List.of("0600000040", "0a00000001", "0a7fffffff", "0affffffff")) {
            assertThatThrownBy(() ->
                            GossipKeyring.length(ByteBuffer.wrap(HexFormat.of().parseHex(head))))
                    .isInstanceOf(MalformedMessageException.class);
        }
    }

    /** A keyring with the nonce of the engine's messages. */
    private static GossipKeyring engine() {
        return new GossipKeyring(List.of(key(0, 1)), new Random() {
            @Override
            public void nextBytes(byte[] bytes) {
                System.arraycopy(HexFormat.of().parseHex(NONCE), 0, bytes, 0, bytes.length);
            }
        });
    }

    private static Gossip.Key key(int first, long time) {
        byte[] secret = new byte[16];
        for (int i = 0; i < secret.length; i++) {
            secret[i] = (byte) (first + i);
        }
        return new Gossip.Key(ByteString.copyFrom(secret), time);
    }

    private static String hex(byte[] bytes) {
        return HexFormat.of().formatHex(bytes);
    }
}
