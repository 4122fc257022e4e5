package io.skep.backup.file.age;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static java.nio.charset.StandardCharsets.UTF_16;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.assertj.core.api.Assertions.catchThrowable;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Arrays;
import java.util.List;
import java.util.Random;
import java.util.concurrent.TimeUnit;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Checks the format against the {@code age} command, in both directions. */
@Tag("slow")
final class AgeFileTest {
    @TempDir
    Path directory;

    private void run(String input, String... command) throws IOException, InterruptedException {
        Process process = new ProcessBuilder(command)
                .directory(directory.toFile())
                .redirectErrorStream(true)
                .redirectOutput(directory.resolve("output").toFile())
                .start();
        try {
            process.getOutputStream().write(input.getBytes(ISO_8859_1));
            process.getOutputStream().flush();
            assertThat(process.waitFor(1, TimeUnit.MINUTES)).isTrue();
            assertThat(process.exitValue())
                    .as(Files.readString(directory.resolve("output"), ISO_8859_1))
                    .isZero();
        } finally {
            process.destroyForcibly();
        }
    }

    private static byte[] content(int length) {
        byte[] bytes = new byte[length];
        new Random(length).nextBytes(bytes);
        return bytes;
    }

    @ParameterizedTest
    @ValueSource(ints = {1, 65_535, 65_536, 65_537, 131_072, 200_000})
    void exchangesFilesWithAgeByPublicKey(int length) throws Exception {
        run("", "age-keygen", "-o", "key");
        String keyFile = Files.readString(directory.resolve("key"));
        AgePrivateKey key = AgePrivateKey.parseFile(keyFile).getFirst();
        assertThat(keyFile).endsWith(key.fileText());
        AgePublicKey other = AgePrivateKey.generate().publicKey();

        Files.write(
                directory.resolve("ours"),
                AgeFile.encrypt(
                        content(length),
                        List.of(other, AgePublicKey.parse(key.publicKey().text()))));
        run("", "age", "-d", "-i", "key", "-o", "plain", "ours");
        assertThat(directory.resolve("plain")).hasBinaryContent(content(length));

        run("", "age", "-r", other.text(), "-r", key.publicKey().text(), "-o", "theirs", "plain");
        AgeFile theirs = new AgeFile(Files.readAllBytes(directory.resolve("theirs")));
        assertThat(theirs.decrypt(List.of(key))).isEqualTo(content(length));
        assertThat(theirs.decrypt(List.of(AgePrivateKey.generate()))).isNull();
    }

    /** {@code script} provides the terminal from which age reads the passphrase. */
    @Test
    void exchangesFilesWithAgeByPassphrase() throws Exception {
        AgePassphrase passphrase = new AgePassphrase("two words", 10);
        Files.write(directory.resolve("ours"), AgeFile.encrypt(content(100), List.of(passphrase)));
        run("two words\n", "script", "-qec", "age -d -o plain ours", "/dev/null");
        assertThat(directory.resolve("plain")).hasBinaryContent(content(100));

        run("two words\ntwo words\n", "script", "-qec", "age -p -o theirs plain", "/dev/null");
        AgeFile theirs = new AgeFile(Files.readAllBytes(directory.resolve("theirs")));
        assertThat(theirs.needsPassphrase()).isTrue();
        assertThat(theirs.decrypt(List.of(passphrase))).isEqualTo(content(100));
        assertThat(new AgeFile(Files.readAllBytes(directory.resolve("ours")))
                        .decrypt(List.of(new AgePassphrase("other words", 10))))
                .isNull();
    }

    @Test
    void noTruncatedOrChangedFileDecrypts() throws IOException {
        AgePrivateKey key = AgePrivateKey.generate();
        byte[] file = AgeFile.encrypt(content(40), List.of(key.publicKey()));
        for (int i = 1; i < file.length; i++) {
            byte[] cut = Arrays.copyOf(file, i);
            assertThatThrownBy(() -> new AgeFile(cut).decrypt(List.of(key))).hasMessageContaining("truncated");
            byte[] changed = file.clone();
            changed[i] ^= 1;
            Throwable failure = catchThrowable(
                    () -> assertThat(new AgeFile(changed).decrypt(List.of(key))).isNull());
            assertThat(failure == null || failure instanceof IOException)
                    .as("byte %d: %s", i, failure)
                    .isTrue();
        }
        byte[] twoChunks = AgeFile.encrypt(content(65_536 + 10), List.of(key.publicKey()));
        byte[] firstChunk = Arrays.copyOf(twoChunks, twoChunks.length - 10 - 16);
        assertThatThrownBy(() -> new AgeFile(firstChunk).decrypt(List.of(key))).hasMessageContaining("truncated");
    }

    @Test
    void namesWhatAFileIsInstead() {
        assertThatThrownBy(() -> new AgeFile(new byte[0])).hasMessage("the file is empty");
        assertThatThrownBy(() -> new AgeFile(content(100))).hasMessageContaining("not a Skep backup");
        assertThatThrownBy(() -> new AgeFile("age-encryption.org/v2\n-> X".getBytes(ISO_8859_1)))
                .hasMessageContaining("newer age format");
        assertThatThrownBy(() -> new AgeFile("age-encryption.org/v1\r\n-> X".getBytes(ISO_8859_1)))
                .hasMessageContaining("converted as text");
        assertThatThrownBy(() -> new AgeFile("age-encryption.org/v1\n-> X".getBytes(UTF_16)))
                .hasMessageContaining("converted as text");
    }

    @Test
    void refusesAWorkFactorThatWouldExhaustTheMemory() throws IOException {
        AgePassphrase passphrase = new AgePassphrase("words", 10);
        byte[] file = new String(AgeFile.encrypt(content(1), List.of(passphrase)), ISO_8859_1)
                .replaceFirst(" 10\n", " 40\n")
                .getBytes(ISO_8859_1);
        assertThatThrownBy(() -> new AgeFile(file).decrypt(List.of(passphrase))).hasMessageContaining("exceeds");
    }

    @Test
    void aMistypedPublicKeyIsRejected() {
        String key = AgePrivateKey.generate().publicKey().text();
        String mistyped = key.substring(0, 10) + (key.charAt(10) == 'q' ? 'p' : 'q') + key.substring(11);
        assertThatThrownBy(() -> AgePublicKey.parse(mistyped)).hasMessageStartingWith("invalid recipient");
    }
}
