package io.skep.compose.sops;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16;
import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatIOException;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.skep.backup.file.age.AgeFile;
import io.skep.backup.file.age.AgePrivateKey;
import io.skep.common.json.JsonView;
import io.skep.property.Between;
import io.skep.property.From;
import io.skep.property.Generator;
import io.skep.property.Generators;
import io.skep.property.Length;
import io.skep.property.Property;
import io.skep.yaml.YamlReader;
import java.io.IOException;
import java.security.GeneralSecurityException;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import java.util.List;
import java.util.Random;
import java.util.Set;
import javax.crypto.Cipher;
import javax.crypto.spec.GCMParameterSpec;
import javax.crypto.spec.SecretKeySpec;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;

/** Writes its own files, so it needs no sops; {@link SopsDecryptorTest} checks the format against the real one. */
@Tag("parser")
final class SopsPropertiesTest {
    private static final AgePrivateKey KEY = AgePrivateKey.generate();
    private static final byte[] DATA_KEY = new byte[32];
    private static final String MODIFIED = "2026-01-02T03:04:05Z";
    private static final String SECRET = "hunter22";

    /**
     * Each file has the text {@code data} and the number {@code port}. Lists have brackets, because SOPS cannot tell
     * that a list of one item has lost its dash.
     */
    enum Format {
        DOTENV("data=%s\nport=%s\nsops_age__list_0__map_enc=%s\nsops_lastmodified=%s\nsops_mac=%s\n"),
        JSON("{\"data\":\"%s\",\"port\":[\"%s\"],"
                + "\"sops\":{\"age\":[{\"enc\":\"%s\"}],\"lastmodified\":\"%s\",\"mac\":\"%s\"}}"),
        YAML("data: %s\nport: [\"%s\"]\nsops:\n  age:\n    - enc: \"%s\"\n  lastmodified: \"%s\"\n  mac: %s\n");

        private final String layout;

        Format(String layout) {
            this.layout = layout;
        }
    }

    private final SopsDecryptor decryptor = new SopsDecryptor(List.of(KEY), _ -> {});
    private final String armoredKey = "-----BEGIN AGE ENCRYPTED FILE-----\\n"
            + base64(AgeFile.encrypt(DATA_KEY, List.of(KEY.publicKey())))
            + "\\n-----END AGE ENCRYPTED FILE-----\\n";

    SopsPropertiesTest() throws IOException {}

    private static String base64(byte[] bytes) {
        return Base64.getEncoder().encodeToString(bytes);
    }

    private static String encrypt(String value, String path, String type) throws GeneralSecurityException {
        byte[] iv = MessageDigest.getInstance("SHA-256").digest(path.getBytes(UTF_8));
        Cipher cipher = Cipher.getInstance("AES/GCM/NoPadding");
        cipher.init(Cipher.ENCRYPT_MODE, new SecretKeySpec(DATA_KEY, "AES"), new GCMParameterSpec(128, iv));
        cipher.updateAAD(path.getBytes(UTF_8));
        byte[] sealed = cipher.doFinal(value.getBytes(UTF_8));
        int tag = sealed.length - 16;
        return "ENC[AES256_GCM,data:%s,iv:%s,tag:%s,type:%s]"
                .formatted(
                        base64(Arrays.copyOf(sealed, tag)),
                        base64(iv),
                        base64(Arrays.copyOfRange(sealed, tag, sealed.length)),
                        type);
    }

    private String file(Format format, String data, int port) throws GeneralSecurityException {
        byte[] hash = MessageDigest.getInstance("SHA-512").digest((data + port).getBytes(UTF_8));
        return format.layout.formatted(
                encrypt(data, "data:", "str"),
                encrypt(Integer.toString(port), "port:", "int"),
                armoredKey,
                MODIFIED,
                encrypt(HexFormat.of().withUpperCase().formatHex(hash), MODIFIED, "str"));
    }

    private byte[] decrypt(String file) throws IOException {
        return decryptor.decrypt("file", file.getBytes(ISO_8859_1));
    }

    private void assertRejected(String file) {
        assertThatIOException()
                .isThrownBy(() -> decrypt(file))
                .withMessageStartingWith("failed to decrypt file: ")
                .withMessageNotContaining(SECRET);
    }

    Generator<String> values() {
        return Generators.characters('\t', 0x17f).joined(0, 30);
    }

    @Property(tries = 100)
    void valuesRoundTrip(Format format, @From("values") String data, int port) throws Exception {
        byte[] plain = decrypt(file(format, data, port));

        if (format == Format.DOTENV) {
            assertThat(plain).asString(UTF_8).isEqualTo("data=" + data.replace("\n", "\\n") + "\nport=" + port + "\n");
        } else {
            JsonView document = format == Format.JSON
                    ? JsonView.read(plain)
                    : new JsonView(YamlReader.parseAll("file", plain, Set.of())
                            .getFirst()
                            .toJson());
            assertThat(document.fields()).containsOnlyKeys("data", "port").containsEntry("data", data);
            assertThat(document.list("port")).map(JsonView::number).containsExactly((long) port);
        }
    }

    /** An edit of white space or of base64's padding leaves the meaning unchanged. */
    @Property(tries = 400)
    void anEditIsRejectedOrChangesNothing(
            Format format, Random random, @Between(max = 2) int removed, @Length(max = 2) byte[] inserted)
            throws Exception {
        String file = file(format, SECRET, 80);
        byte[] original = decrypt(file);
        int at = random.nextInt(file.length());
        String edited = new StringBuilder(file)
                .replace(at, at + removed, new String(inserted, ISO_8859_1))
                .toString();
        // With both a NUL and an invalid byte, it counts as a binary file.
        assumeTrue(!edited.contains("\0") || edited.chars().allMatch(each -> each < 0x80));

        try {
            assertThat(decrypt(edited)).as(edited).asString(UTF_8).isEqualTo(new String(original, UTF_8));
        } catch (IOException e) {
            assertThat(e).hasMessageStartingWith("failed to decrypt file: ").hasMessageNotContaining(SECRET);
        }
    }

    /** Nothing marks a file as encrypted before its first value. */
    @Property(tries = 100)
    void rejectsTruncatedFiles(Format format, Random random) throws Exception {
        String file = file(format, SECRET, 80).strip();

        assertRejected(file.substring(0, random.nextInt(file.indexOf(",data:") + 6, file.length())));
    }

    @Property(tries = 100)
    void rejectsInventedValues(
            Format format, @Length(max = 4) byte[] data, @Length(max = 40) byte[] iv, @Length(max = 20) byte[] tag)
            throws Exception {
        String invented =
                "ENC[AES256_GCM,data:%s,iv:%s,tag:%s,type:str]".formatted(base64(data), base64(iv), base64(tag));

        assertRejected(file(format, SECRET, 80).replace(encrypt(SECRET, "data:", "str"), invented));
    }

    /** Neither the MAC nor a value's tag covers its type. */
    @Test
    void rejectsAnUnknownType() throws Exception {
        assertRejected(file(Format.JSON, SECRET, 80).replace("type:int", "type:inu"));
    }

    @Test
    void doesNotTakeAFileWithAnInvalidByteForPlainText() throws Exception {
        assertRejected(file(Format.DOTENV, SECRET, 80).replace("port=", "p\u00f6rt="));
        byte[] utf16 = file(Format.JSON, SECRET, 80).getBytes(UTF_16);
        assertRejected(new String(utf16, 0, utf16.length - 1, ISO_8859_1));
    }

    @Test
    void leavesABinaryFileThatContainsAnEncryptedOneAlone() throws Exception {
        String archive = "\u00ff\0\0\n" + file(Format.DOTENV, SECRET, 80);

        assertThat(decrypt(archive)).asString(ISO_8859_1).isEqualTo(archive);
    }

    @Test
    void rejectsOversizedDocuments() throws Exception {
        StringBuilder aliases = new StringBuilder("a0: &a0 [null]\n");
        for (int level = 1; level < 40; level++) {
            aliases.append("a%1$d: &a%1$d [*a%2$d, *a%2$d]\n".formatted(level, level - 1));
        }
        String yaml = file(Format.YAML, SECRET, 80);
        String json = file(Format.JSON, SECRET, 80);

        assertRejected(aliases + yaml);
        for (String value : List.of("[".repeat(20_000) + "]".repeat(20_000), "1e999999999", "9".repeat(20_000))) {
            assertRejected("extra: " + value + "\n" + yaml);
            assertRejected("{\"extra\":" + value + "," + json.substring(1));
        }
        assertThatIOException()
                .isThrownBy(() -> decrypt(file(Format.DOTENV, SECRET, 80) + "#".repeat(YamlReader.BYTES_MAX)))
                .withMessageEndingWith("exceeds the limit of 1 MiB");
    }
}
