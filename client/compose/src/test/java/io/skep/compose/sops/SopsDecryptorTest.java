package io.skep.compose.sops;

import static java.nio.charset.StandardCharsets.UTF_8;
import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.skep.backup.file.age.AgePrivateKey;
import io.skep.common.json.JsonView;
import io.skep.yaml.YamlReader;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Random;
import java.util.Set;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.ValueSource;

/** Compares the decryption with that of the real sops. */
@Tag("privileged")
class SopsDecryptorTest {
    private static final Path SOPS = Path.of("/var/cache/skep-tests/sops/bin/sops");
    private static final AgePrivateKey KEY = AgePrivateKey.generate();
    private static final String DOTENV =
            "PASSWORD=hunter22\nQUOTED=\"a b=é\"\nLINES=a\\nb\nEMPTY=\nPORT_unencrypted=50\\n1\n";
    private static final String YAML = """
        # comment
        password: hunter22
        base: &base {a: 1.50, sops: 7}
        copy: *base
        merged: {<<: *base, b: x}
        list:
          # comment
          - [true, null, "", 2001-01-02, 0x10, "007", {}]
        open_unencrypted: [1.50, 100, yes, false, 2001-01-02, "1", null]
        ---
        text: |
          a: "é"
          b
        """;

    @TempDir
    Path directory;

    private final List<String> seen = new ArrayList<>();
    private final SopsDecryptor decryptor = new SopsDecryptor(List.of(KEY), seen::add);

    @BeforeAll
    static void requireSops() {
        assumeTrue(Files.exists(SOPS), "sops is missing; bin/test installs it if micromamba is on the PATH");
    }

    @Test
    void decryptsVariablesHoweverTheFileWasSaved() throws Exception {
        String encrypted = encrypt("a.env", "# comment\n" + DOTENV);
        assertThat(decrypt("a.env", encrypted)).isEqualTo(DOTENV);
        assertThat(decrypt("other", "\ufeff" + encrypted.replace("\n", "\r\n"))).isEqualTo(DOTENV);
        assertThat(decryptor.decrypt("a.env", encrypted.getBytes(StandardCharsets.UTF_16)))
                .asString(UTF_8)
                .isEqualTo(DOTENV);
        assertThat(seen).contains("hunter22").doesNotContain("50\n1");
    }

    @ParameterizedTest
    @ValueSource(strings = {"\ufeffA=1\nB=2\n", "\ufeffA_unencrypted=1\nB=2\n", "A=1\r\nB_unencrypted=2\r\n"})
    void decryptsVariablesThatWereSavedOnWindowsBeforeEncryption(String plain) throws Exception {
        assertThat(decrypt("a.env", encrypt("a.env", plain))).isEqualTo(plain.replace("\ufeff", ""));
    }

    @ParameterizedTest
    @ValueSource(strings = {"{}", "{mac_only_encrypted: true}", "{encrypted_regex: '^password$'}"})
    void decryptsYaml(String rule) throws Exception {
        byte[] encrypted = sops("a.yaml", YAML.getBytes(UTF_8), rule, "--encrypt");
        assertThat(documents(decryptor.decrypt("a.yaml", encrypted)))
                .isEqualTo(documents(sops("a.yaml", encrypted, rule, "--decrypt")));
    }

    @Test
    void verifiesUnencryptedNumbersWithExponents() throws Exception {
        assertThat(decrypt("a.yaml", encrypt("a.yaml", "n_unencrypted: [1e30, 1e-8]")))
                .contains("0.00000001");
    }

    @Test
    void decryptsJson() throws Exception {
        for (String json : List.of(
                "{\"z\":1,\"b\":[1.5,null,true,{\"c\":\"<é\\n\"}],\"n_unencrypted\":10,\"e\":{},\"x\":null}\n",
                "{\"data\":\"x\"}\n")) {
            assertThat(decrypt("a.json", encrypt("a.json", json))).isEqualTo(json);
        }
    }

    @Test
    void decryptsBinaryFilesOfTheLargestSecret() throws Exception {
        byte[] content = new byte[511_999];
        new Random(1).nextBytes(content);
        assertThat(decryptor.decrypt("key", sops("key", content, "{}", "--encrypt")))
                .isEqualTo(content);
    }

    @Test
    void rejectsChangedFiles() throws Exception {
        String variables = encrypt("a.env", DOTENV);
        String yaml = encrypt("a.yaml", YAML);
        for (String changed : List.of(
                "ADDED=1\n" + variables,
                "<<<<<<< HEAD\n" + variables,
                variables.replaceFirst("QUOTED=.*\n", ""),
                variables.replace("PASSWORD=", "OTHER="),
                variables.replaceFirst("sops_mac=.*\n", ""),
                variables + "sops_mac_only_encrypted=true\n",
                yaml.replace("- 100", "- 101"),
                yaml.substring(0, yaml.indexOf("\n---\n")),
                encrypt("a.json", "{\"a\":1}").replaceFirst("\\{", "{\"b\":2,"))) {
            assertThatThrownBy(() -> decrypt("file", changed))
                    .hasMessageStartingWith("failed to decrypt file: it was changed without sops");
        }
    }

    @Test
    void explainsWhatItCannotDecrypt() throws Exception {
        byte[] encrypted = encrypt("a.env", DOTENV).getBytes(UTF_8);
        assertThatThrownBy(() ->
                        new SopsDecryptor(List.of(AgePrivateKey.generate()), seen::add).decrypt("a.env", encrypted))
                .hasMessageContaining("not encrypted to this cluster's age key");
        String ini = encrypt("a.ini", "[a]\nb = c\n");
        assertThatThrownBy(() -> decrypt("a.ini", ini)).hasMessageContaining("INI format is not supported");
    }

    @Test
    void leavesOtherFilesAlone() throws Exception {
        for (String text : List.of(DOTENV, "sops: {}\n", "# values look like ENC[AES256_GCM,...]\n")) {
            assertThat(decrypt("file", text)).isEqualTo(text);
        }
    }

    private static List<JsonView> documents(byte[] yaml) throws IOException {
        return YamlReader.parseAll("file", yaml, Set.of()).stream()
                .map(document -> new JsonView(document.toJson()))
                .toList();
    }

    private String decrypt(String name, String text) throws IOException {
        return new String(decryptor.decrypt(name, text.getBytes(UTF_8)), UTF_8);
    }

    private String encrypt(String name, String text) throws Exception {
        return new String(sops(name, text.getBytes(UTF_8), "{}", "--encrypt"), UTF_8);
    }

    private byte[] sops(String name, byte[] content, String rule, String action) throws Exception {
        Files.write(directory.resolve(name), content);
        Files.writeString(
                directory.resolve(".sops.yaml"),
                "creation_rules: [{<<: %s, age: '%s,%s'}]"
                        .formatted(
                                rule,
                                AgePrivateKey.generate().publicKey().text(),
                                KEY.publicKey().text()));
        ProcessBuilder command = new ProcessBuilder(SOPS.toString(), action, name).directory(directory.toFile());
        command.environment().put("HOME", directory.toString());
        command.environment().put("SOPS_AGE_KEY", KEY.fileText());
        Process process = command.start();
        byte[] output = process.getInputStream().readAllBytes();
        String errors = new String(process.getErrorStream().readAllBytes(), UTF_8);
        assertThat(process.waitFor()).as(errors).isZero();
        return output;
    }
}
