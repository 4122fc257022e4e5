package io.skep.cli.certs;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.certs.CredentialException;
import io.skep.cli.Main;
import io.skep.cli.command.CommandContext;
import java.io.PrintWriter;
import java.io.StringWriter;
import java.nio.file.Files;
import java.nio.file.Path;
import java.time.Instant;
import java.time.InstantSource;
import java.util.ArrayDeque;
import java.util.ArrayList;
import java.util.Deque;
import java.util.HashMap;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class CertsCommandTest {
    @TempDir
    private Path temporary;

    private final StringWriter out = new StringWriter();
    private final StringWriter err = new StringWriter();
    private final Map<String, String> environment = new HashMap<>();
    private final Deque<String> answers = new ArrayDeque<>();
    private Instant now = Instant.parse("2026-03-01T12:00:00Z");

    private Path directory() {
        return temporary.resolve("certs");
    }

    /** Clears the captured output and runs {@code skep certs WORDS --dir DIR}. */
    private int certs(String... words) {
        List<String> arguments = new ArrayList<>(List.of("certs"));
        arguments.addAll(List.of(words));
        arguments.addAll(List.of("--dir", directory().toString()));
        return skep(arguments.toArray(String[]::new));
    }

    private int skep(String... arguments) {
        out.getBuffer().setLength(0);
        err.getBuffer().setLength(0);
        CommandContext terminal = new CommandContext(
                new PrintWriter(out), new PrintWriter(err), environment, InstantSource.fixed(now), question -> {
                    String answer = answers.poll();
                    if (answer == null) {
                        throw new CredentialException("nobody answers: " + question);
                    }
                    return answer.toCharArray();
                });
        return Main.run(terminal, arguments);
    }

    private void assertFails(int code, String message) {
        assertThat(out.toString()).isEmpty();
        assertThat(err.toString()).startsWith("skep: ").contains(message).hasLineCount(1);
        assertThat(code).isBetween(1, 2);
    }

    @Test
    void createsCaAndFleet() throws Exception {
        Path hosts =
                Files.writeString(temporary.resolve("hosts"), "# boards\npi-1 10.0.0.11\npi-2 10.0.0.12 pi-2.lan\n");

        assertThat(certs("init")).isZero();
        assertThat(out.toString()).contains("Created the CA", "not encrypted", "Next: skep certs server");
        assertThat(certs("server", "nas", "--address", "nas.lan,10.0.0.9", "--address", "fd00::9"))
                .isZero();
        assertThat(certs("fleet", hosts.toString())).isZero();
        assertThat(out.toString().lines()).hasSize(2);
        assertThat(certs("fleet", hosts.toString())).isZero();
        assertThat(out.toString()).isEqualTo("2 of 2 hosts already had certificates" + System.lineSeparator());
        assertThat(certs("client", "alice")).isZero();
        assertThat(out.toString())
                .contains("source " + directory().resolve("clients/alice/env.sh"))
                .contains("docker context import pi-2 " + directory().resolve("clients/alice/pi-2.dockercontext"));

        assertThat(certs("show")).isZero();
        assertThat(out.toString().lines().map(line -> line.replaceAll(" +", " ")))
                .containsExactly(
                        "NAME KIND EXPIRES DAYS LEFT ADDRESSES",
                        "ca authority 2036-02-27 3650",
                        "nas server 2028-02-29 730 nas.lan, 10.0.0.9, fd00::9, nas, localhost, 127.0.0.1, ::1",
                        "pi-1 server 2028-02-29 730 10.0.0.11, pi-1, localhost, 127.0.0.1, ::1",
                        "pi-1 client 2028-02-29 730",
                        "pi-2 server 2028-02-29 730 10.0.0.12, pi-2.lan, pi-2, localhost, 127.0.0.1, ::1",
                        "pi-2 client 2028-02-29 730",
                        "alice client 2028-02-29 730");
        assertThat(err.toString()).isEmpty();
    }

    @Test
    void renewsExpiringCertificates() throws Exception {
        certs("init");
        certs("server", "nas", "--address", "10.0.0.9", "--days", "40");
        certs("client", "alice");
        assertThat(certs("renew")).isZero();
        assertThat(out.toString()).isEqualTo("No certificate expires within 30 days" + System.lineSeparator());

        now = Instant.parse("2026-04-05T12:00:00Z");
        assertThat(certs("renew")).isZero();
        assertThat(out.toString())
                .isEqualTo("Renewed " + directory().resolve("machines/nas/server-cert.pem")
                        + " until 2028-04-04: copy it to nas" + System.lineSeparator());
        assertThat(certs("renew", "alice", "ca", "--days", "7")).isZero();
        assertThat(out.toString()).contains("until 2026-04-12: copy the new ca.pem to every host and client");
        assertThat(certs("renew", "alice", "--new-keys")).isZero();
        assertThat(out.toString()).contains("cert.pem until 2026-04-12: give it and key.pem to the user");

        now = Instant.parse("2026-05-01T12:00:00Z");
        assertThat(certs("show")).isZero();
        assertThat(out.toString().lines().filter(line -> line.contains("expired")))
                .hasSize(2);
    }

    @Test
    void readsPassphraseFromFileEnvironmentOrPrompt() throws Exception {
        answers.addAll(List.of("secret", "secret"));
        assertThat(certs("init", "--passphrase")).isZero();
        assertThat(out.toString()).contains("encrypted with your passphrase");
        assertThat(directory().resolve("ca-key.pem")).content().startsWith("-----BEGIN ENCRYPTED PRIVATE KEY-----");

        assertFails(certs("client", "alice", "--host", "10.0.0.1"), "nobody answers: Passphrase for " + directory());
        answers.add("secret");
        assertThat(certs("client", "alice", "--host", "10.0.0.1")).isZero();
        Path file = Files.writeString(temporary.resolve("passphrase"), "\uFEFFsecret\r\n");
        assertThat(certs("client", "bob", "--host", "10.0.0.1", "--passphrase-file", file.toString()))
                .isZero();
        environment.put("SKEP_CA_PASSPHRASE", "wrong");
        assertFails(certs("client", "carol", "--host", "10.0.0.1"), "wrong passphrase");
        environment.put("SKEP_CA_PASSPHRASE", "");
        assertFails(certs("client", "carol", "--host", "10.0.0.1"), "it must not be empty");
        assertFails(
                certs("client", "carol", "--host", "10.0.0.1", "--passphrase-file", "/nowhere"),
                "passphrase file /nowhere does not exist");
    }

    @Test
    void suggestsAlternativesWithoutTerminal() {
        assertThatThrownBy(() -> CommandContext.system().secrets().prompt("Passphrase"))
                .isInstanceOf(CredentialException.class)
                .hasMessageContaining("use --passphrase-file FILE or set SKEP_CA_PASSPHRASE");
    }

    @Test
    void mismatchedPassphrasesCreateNothing() {
        answers.addAll(List.of("secret", "secrte"));

        assertFails(certs("init", "--passphrase"), "the passphrases do not match");
        assertThat(directory()).doesNotExist();
    }

    @Test
    void errorsAreOneLineWithAFix() {
        assertFails(certs("show"), "create one with \"skep certs init\"");
        certs("init");
        assertFails(certs("init"), "ca.pem already exists");
        assertFails(certs("server", "nas"), "--address");
        assertFails(certs("server", "nas", "--address", "10.0.0.300"), "invalid address \"10.0.0.300\"");
        assertFails(certs("server", "../nas", "--address", "10.0.0.1"), "invalid name \"../nas\"");
        assertFails(certs("server", "nas", "--address", "a", "--days", "0"), "invalid --days 0: expected 1 to");
        assertFails(
                certs("server", "nas", "--address", "a", "--port", "99999"),
                "invalid --port 99999: expected 1 to 65535");
        assertFails(certs("server", "nas", "--address", "a", "--days", "x"), "see: skep certs server --help");
        assertFails(certs("fleet", "/nowhere"), "/nowhere does not exist");
        assertFails(certs("renew", "nobody"), "see: skep certs show");
        assertFails(certs("renew", "--within", "-1"), "invalid --within -1: expected 0 or more");
        assertFails(certs("rewen"), "did you mean \"skep certs renew\"?");
    }

    @Test
    void exitCodesDistinguishUsageErrors() {
        assertThat(certs("init")).isEqualTo(0);
        assertThat(certs("init")).isEqualTo(1);
        assertThat(certs("init", "--nonsense")).isEqualTo(2);
        assertThat(skep("--help")).isEqualTo(0);
        assertThat(out.toString())
                .containsPattern("up +Start a local multi-node cluster")
                .containsPattern("down +Remove the local cluster");
        assertThat(skep("--version")).isEqualTo(0);
        assertThat(skep("certs")).isEqualTo(0);
        assertThat(out.toString()).contains("init", "server", "client", "fleet", "show", "renew");
    }
}
