package io.skep.certs.x509;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import com.google.protobuf.ByteString;
import io.skep.certs.CredentialException;
import io.skep.certs.Openssl;
import io.skep.certs.swarm.CertificateRequest;
import io.skep.certs.swarm.NodeKeyFile;
import io.skep.certs.swarm.UnlockKey;
import io.skep.certs.tls.TlsMaterial;
import io.skep.property.Between;
import io.skep.property.Property;
import java.nio.charset.Charset;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.PrivateKey;
import java.security.SecureRandom;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

@Tag("parser")
class PemTest {
    private static final ByteString KEY_TEXT = ByteString.copyFromUtf8(
            PrivateKeys.encode(PrivateKeys.generateEcdsa().getPrivate()));

    @TempDir
    private Path directory;

    @Property
    void blocksRoundTrip(byte[] content, byte[] more) throws Exception {
        Pem first = new Pem("A THING", Map.of("b-header", "1", "a-header", "2"), ByteString.copyFrom(content));
        Pem second = new Pem("OTHER", more);
        String text = "some words\n" + first.encode() + "between: them\n" + second.encode() + "and after";

        assertThat(Pem.parse(ByteString.copyFromUtf8(text), "test")).containsExactly(first, second);
        assertThat(Pem.parse(ByteString.copyFromUtf8(text.replace("\n", "\r\n")), "test"))
                .containsExactly(first, second);
    }

    @ParameterizedTest
    @ValueSource(strings = {"UTF-8", "UTF-16LE", "UTF-16BE"})
    void ignoresByteOrderMarks(String charset) throws Exception {
        Pem first = new Pem("A THING", new byte[] {1});
        Pem second = new Pem("OTHER", new byte[] {2});
        byte[] text = ("\uFEFF" + first.encode() + "\uFEFF" + second.encode()).getBytes(Charset.forName(charset));

        assertThat(Pem.parse(ByteString.copyFrom(text), "test")).containsExactly(first, second);
    }

    @Property
    void parsesOrRejectsAnyBytes(byte[] noise) {
        readsOrRefuses(ByteString.copyFrom(noise));
    }

    @Property
    void parsesOrRejectsCorruptKey(@Between(max = 300) int position, byte replacement) {
        byte[] damaged = KEY_TEXT.toByteArray();
        damaged[position % damaged.length] = replacement;
        readsOrRefuses(ByteString.copyFrom(damaged));
        readsOrRefuses(ByteString.copyFrom(Arrays.copyOf(KEY_TEXT.toByteArray(), position % KEY_TEXT.size())));
    }

    @Property
    void parsesOrRejectsAnyContentOfKnownType(byte[] noise) {
        for (String type : List.of(
                "PRIVATE KEY", "ENCRYPTED PRIVATE KEY", "RSA PRIVATE KEY", "EC PRIVATE KEY", "DSA PRIVATE KEY")) {
            readsOrRefuses(ByteString.copyFromUtf8(new Pem(type, noise).encode()));
        }
        ByteString certificate = ByteString.copyFromUtf8(new Pem(Pem.CERTIFICATE, noise).encode());
        assertThatThrownBy(() -> Certificates.parse(certificate, "test")).isInstanceOf(CredentialException.class);
        ByteString request = ByteString.copyFromUtf8(new Pem(Pem.CERTIFICATE_REQUEST, noise).encode());
        assertThatThrownBy(() -> CertificateRequest.verifiedKey(request)).isInstanceOf(CredentialException.class);
        ByteString locked = ByteString.copyFromUtf8(new Pem(Pem.ENCRYPTED_PRIVATE_KEY, noise).encode());
        assertThatThrownBy(() -> NodeKeyFile.decode(locked, "test", UnlockKey.generate(new SecureRandom())))
                .isInstanceOf(CredentialException.class);
    }

    private static void readsOrRefuses(ByteString text) {
        try {
            assertThat(PrivateKeys.parse(text, "the file", "secret".toCharArray()))
                    .isNotNull();
        } catch (CredentialException e) {
            assertThat(e.getMessage()).matches("(?s)(failed to decrypt )?the file.*");
        }
    }

    @Test
    void errorsIncludeTheReason() {
        assertThatThrownBy(() -> parse("nothing here")).hasMessageContaining("contains no PEM block");
        assertThatThrownBy(() -> parse("-----BEGIN A-----\nAAAA\n"))
                .hasMessage("test: -----END A----- not found; the file is truncated or corrupt");
        assertThatThrownBy(() -> parse("x\n-----BEGIN A-----\nAAAA\n-----END B-----"))
                .hasMessageContaining("-----END A----- not found");
        assertThatThrownBy(() -> parse("-----BEGIN A-----\nA*AA\n-----END A-----"))
                .hasMessageContaining("base64");
        assertThatThrownBy(() -> parse("-----BEGIN A-----\na: 1\na: 2\n\n-----END A-----"))
                .hasMessageContaining("duplicate header");
        assertThatThrownBy(() -> parse("-----BEGIN A-----\nAAAA\n-----BEGIN A-----\nAAAA\n-----END A-----"))
                .hasMessageContaining("base64");
        assertThatThrownBy(() -> Pem.parse(ByteString.copyFrom(new byte[] {'\n', (byte) 0xfc}), "test"))
                .hasMessageContainingAll("test", "not UTF-8 text: line 2");
    }

    @Test
    void readsIndentedBlocksAndWritesPlainOnes() throws Exception {
        String text = "-----BEGIN A-----\na: 1\nb: x:y\n\n" + "A".repeat(64) + "\nAQ==\n-----END A-----\n";

        assertThat(parse(text.indent(4)).getFirst().encode()).isEqualTo(text);
    }

    private static List<Pem> parse(String text) throws CredentialException {
        return Pem.parse(ByteString.copyFromUtf8(text), "test");
    }

    @Test
    void parsesAllOpensslKeyFormats() throws Exception {
        Openssl.run(directory, "genpkey", "-algorithm", "ed25519", "-out", "ed25519");
        Openssl.run(directory, "genrsa", "-out", "rsa", "2048");
        Openssl.run(directory, "genrsa", "-traditional", "-out", "rsa1", "2048");
        Openssl.run(directory, "genrsa", "-aes256", "-passout", "pass:secret", "-out", "rsa-aes", "2048");
        Openssl.run(
                directory, "genrsa", "-aes256", "-traditional", "-passout", "pass:secret", "-out", "rsa1-aes", "2048");
        Openssl.run(directory, "ecparam", "-name", "prime256v1", "-genkey", "-out", "ec");
        Openssl.run(directory, "ec", "-in", "ec", "-aes128", "-passout", "pass:secret", "-out", "ec-aes");
        Openssl.run(directory, "pkcs8", "-topk8", "-in", "ec", "-passout", "pass:secret", "-out", "ec-pkcs8");

        for (String name : List.of("ed25519", "rsa", "rsa1", "rsa-aes", "rsa1-aes", "ec", "ec-aes", "ec-pkcs8")) {
            ByteString text = ByteString.copyFrom(Files.readAllBytes(directory.resolve(name)));
            assertThat(PrivateKeys.parse(text, name, "secret".toCharArray()))
                    .as(name)
                    .isNotNull();
            boolean encrypted = name.contains("aes") || name.contains("pkcs8");
            assertThat(PrivateKeys.isEncrypted(text, name)).as(name).isEqualTo(encrypted);
            if (encrypted) {
                assertThatThrownBy(() -> PrivateKeys.parse(text, name, null))
                        .hasMessageContaining("a passphrase is required");
                assertThatThrownBy(() -> PrivateKeys.parse(text, name, "wrong".toCharArray()))
                        .hasMessageContaining(name);
            }
        }
    }

    @Test
    void reportsWrongPassphraseDespiteValidPadding() throws Exception {
        Openssl.run(directory, "genrsa", "-aes256", "-passout", "pass:secret", "-out", "key", "1024");
        ByteString text = ByteString.copyFrom(Files.readAllBytes(directory.resolve("key")));

        for (int i = 0; i < 1000; i++) {
            char[] wrong = ("wrong" + i).toCharArray();
            assertThatThrownBy(() -> PrivateKeys.parse(text, "key", wrong))
                    .hasMessage("failed to decrypt key: wrong passphrase or corrupt file");
        }
    }

    @Test
    void opensslReadsEncryptedKey() throws Exception {
        PrivateKey key = PrivateKeys.generateEcdsa().getPrivate();
        String text = PrivateKeys.encode(key, "größer".toCharArray(), new SecureRandom());
        Files.writeString(directory.resolve("key"), text);

        Openssl.run(directory, "pkey", "-in", "key", "-passin", "pass:größer", "-out", "plain");

        assertThat(PrivateKeys.parse(ByteString.copyFromUtf8(text), "key", "größer".toCharArray()))
                .isEqualTo(key);
        ByteString plain = ByteString.copyFrom(Files.readAllBytes(directory.resolve("plain")));
        assertThat(PrivateKeys.parse(plain, "plain", null)).isEqualTo(key);
    }

    @Test
    void rejectsEndlessFile() {
        assertThatThrownBy(() -> TlsMaterial.read(Path.of("/dev/zero")))
                .isInstanceOf(CredentialException.class)
                .hasMessageContaining("is too large for a certificate or key file");
    }
}
