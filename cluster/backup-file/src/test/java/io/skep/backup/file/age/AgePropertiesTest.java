package io.skep.backup.file.age;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;

import io.skep.property.Between;
import io.skep.property.From;
import io.skep.property.Generator;
import io.skep.property.Generators;
import io.skep.property.Length;
import io.skep.property.Property;
import java.io.IOException;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

@Tag("parser")
final class AgePropertiesTest {
    private static final int CHUNK_BYTES = 64 << 10;
    private static final int SEALED_CHUNK_BYTES = CHUNK_BYTES + AgePrimitives.TAG_BYTES;
    private static final String VERSION = "age-encryption.org/v1\n";
    private static final String MAC = "--- " + AgeStanza.encode(new byte[32]) + "\n";
    private static final AgePrivateKey KEY = AgePrivateKey.generate();
    private static final AgePassphrase PASSPHRASE = new AgePassphrase("two words", 3);
    private static final List<AgeIdentity> IDENTITIES = List.of(KEY, PASSPHRASE);

    private final byte[] forKey = encrypt(40, false);
    private final byte[] forPassphrase = encrypt(40, true);

    AgePropertiesTest() throws IOException {}

    private static byte[] content(int length) {
        byte[] bytes = new byte[length];
        new Random(length).nextBytes(bytes);
        return bytes;
    }

    private static byte[] encrypt(int length, boolean passphrase) throws IOException {
        return AgeFile.encrypt(content(length), List.of(passphrase ? PASSPHRASE : KEY.publicKey()));
    }

    /** A changed stanza looks like one for another recipient, so "not a recipient" is a rejection too. */
    private static void assertRejected(byte[] file) {
        try {
            assertThat(new AgeFile(file).decrypt(IDENTITIES))
                    .as(() -> HexFormat.of().formatHex(file))
                    .isNull();
        } catch (IOException e) {
            assertThat(e.getMessage()).matches("(the file|the scrypt work factor|the passphrase's|invalid X25519) .*");
        }
    }

    @Property(tries = 20)
    void roundTripsAroundChunkBoundaries(
            @Between(max = 2) int chunks, @Between(min = -2, max = 17) int extra, boolean passphrase)
            throws IOException {
        int length = Math.max(0, chunks * CHUNK_BYTES + extra);
        AgeFile file = new AgeFile(encrypt(length, passphrase));

        assertThat(file.needsPassphrase()).isEqualTo(passphrase);
        assertThat(file.decrypt(IDENTITIES)).isEqualTo(content(length));
        assertThat(file.decrypt(List.of(AgePrivateKey.generate(), new AgePassphrase("other", 3))))
                .isNull();
    }

    @Property(tries = 100)
    void reportsTruncation(boolean passphrase, @Between(max = 400) int position) {
        byte[] file = passphrase ? forPassphrase : forKey;
        byte[] cut = Arrays.copyOf(file, 1 + position % (file.length - 1));

        assertThatIOException()
                .isThrownBy(() -> new AgeFile(cut).decrypt(IDENTITIES))
                .withMessageContaining("truncated");
    }

    @Property(tries = 300)
    void rejectsAnyEdit(
            boolean passphrase, Random random, @Between(max = 3) int removed, @Length(max = 3) byte[] inserted) {
        String file = new String(passphrase ? forPassphrase : forKey, ISO_8859_1);
        int at = random.nextInt(file.length() + 1);
        String edited = new StringBuilder(file)
                .replace(at, at + removed, new String(inserted, ISO_8859_1))
                .toString();

        if (!edited.equals(file)) {
            assertRejected(edited.getBytes(ISO_8859_1));
        }
    }

    @Property(tries = 15)
    void rejectsDroppedRepeatedAndReorderedChunks(@Length(max = 4) List<@Between(max = 2) Integer> order)
            throws IOException {
        String file = new String(encrypt(3 * CHUNK_BYTES, false), ISO_8859_1);
        int payload = file.length() - 3 * SEALED_CHUNK_BYTES;
        StringBuilder changed = new StringBuilder(file.substring(0, payload));
        for (int chunk : order) {
            changed.append(file, payload + chunk * SEALED_CHUNK_BYTES, payload + (chunk + 1) * SEALED_CHUNK_BYTES);
        }

        if (!order.equals(List.of(0, 1, 2))) {
            assertThatIOException()
                    .isThrownBy(() -> new AgeFile(changed.toString().getBytes(ISO_8859_1)).decrypt(IDENTITIES))
                    .withMessageContaining("truncated or damaged");
        }
    }

    /** Stanzas that are well-formed enough to reach the identities. */
    Generator<String> stanzas() {
        Generator<Integer> lengths = Generators.of(0, 1, 15, 16, 17, 31, 32, 33, 47);
        Generator<String> base64 = Generators.oneOf(lengths.map(byte[]::new), lengths.map(AgePropertiesTest::content))
                .map(AgeStanza::encode);
        Generator<String> factor =
                Generators.of("", "", " 1", " 3", " 0", " 03", " -3", " 23", " 31", " 99", " 4294967299", " 3 3");
        Generator<String> type = Generators.of("X25519", "scrypt", "other", "");
        return random -> "-> %s %s%s\n%s\n"
                .formatted(type.next(random), base64.next(random), factor.next(random), base64.next(random));
    }

    @Property(tries = 300)
    void rejectsInventedStanzas(@From("stanzas") String stanza, @Between(min = 1, max = 2) int count) {
        assertRejected((VERSION + stanza.repeat(count) + MAC + "x".repeat(40)).getBytes(ISO_8859_1));
    }

    @Test
    void limitsTheHeader() {
        for (String header : List.of(
                "-> " + "x".repeat(1 << 17) + "\n\n",
                "-> x\n\n".repeat(1 << 14),
                "-> x\n" + ("A".repeat(64) + "\n").repeat(1 << 11) + "\n")) {
            assertThatIOException()
                    .isThrownBy(() -> new AgeFile((VERSION + header + MAC).getBytes(ISO_8859_1)))
                    .withMessageContaining("header is invalid");
        }
    }

    @Property(tries = 100)
    void keysRoundTripAndAnyMistypedCharacterIsRejected(
            @Length(min = 32, max = 32) byte[] scalar, Random random, @Between(min = 33, max = 126) int typed)
            throws IOException {
        String secret = Bech32.encode("age-secret-key-", scalar);
        AgePrivateKey key = AgePrivateKey.parseFile(secret).getFirst();
        String recipient = key.publicKey().text();
        assertThat(key.fileText()).containsIgnoringCase(secret);
        assertThat(AgePrivateKey.parseFile(key.fileText())
                        .getFirst()
                        .publicKey()
                        .text())
                .isEqualTo(AgePublicKey.parse(recipient).text())
                .isEqualTo(recipient);

        assertThatIOException()
                .isThrownBy(() -> AgePrivateKey.parseFile(mistype(secret, random, (char) typed)))
                .withMessageStartingWith("expected an age identity");
        assertThatIOException()
                .isThrownBy(() -> AgePublicKey.parse(mistype(recipient, random, (char) typed)))
                .withMessageStartingWith("invalid recipient");
    }

    private static String mistype(String text, Random random, char typed) {
        StringBuilder changed = new StringBuilder(text);
        int at = random.nextInt(text.length());
        changed.setCharAt(at, Character.toLowerCase(typed) == text.charAt(at) ? '!' : typed);
        return changed.toString();
    }

    @Property(tries = 100)
    void rejectsKeysOfAnotherLengthOrKind(@Length(max = 64) byte[] bytes) {
        String prefix = bytes.length == AgePrimitives.KEY_BYTES ? "age1plugin" : "age";

        assertThatIOException().isThrownBy(() -> AgePublicKey.parse(Bech32.encode(prefix, bytes)));
        assertThatIOException()
                .isThrownBy(() -> AgePrivateKey.parseFile(Bech32.encode(prefix + "-secret-key-", bytes)));
    }
}
