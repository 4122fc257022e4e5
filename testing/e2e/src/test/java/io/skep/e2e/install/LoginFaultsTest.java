package io.skep.e2e.install;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.e2e.lab.DebianHost;
import io.skep.e2e.lab.DebianLab;
import io.skep.e2e.lab.ProvisionedLab;
import io.skep.provision.host.HostConnector;
import io.skep.provision.host.SkepHost;
import io.skep.provision.inventory.InventoryHost.EngineKind;
import io.skep.provision.ssh.RootShell;
import io.skep.provision.ssh.SshClient;
import io.skep.provision.ssh.SshTarget;
import io.skep.provision.ssh.SudoPasswords;
import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.time.Duration;
import java.time.InstantSource;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Random;
import java.util.concurrent.CopyOnWriteArrayList;
import org.junit.jupiter.api.AfterAll;
import org.junit.jupiter.api.BeforeAll;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.TestInstance;
import org.junit.jupiter.api.condition.EnabledIfSystemProperty;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;
import org.junit.jupiter.params.provider.ValueSource;

/** How {@code skep cluster} logs in, becomes root and waits for locks, with the real sshd, sudo and apt. */
@Tag("privileged")
@EnabledIfSystemProperty(
        named = "skep.cluster.faults",
        matches = "true",
        disabledReason = "bin/test --long cluster-faults runs it")
@TestInstance(TestInstance.Lifecycle.PER_CLASS)
final class LoginFaultsTest {
    private static final String PASSWORD = " it's $(a) \\sécret ";
    private static final Duration TIMEOUT = Duration.ofMinutes(1);

    private final List<String> prompts = new ArrayList<>();
    private DebianLab lab;
    private DebianHost host;
    private SshClient ssh;

    @BeforeAll
    void boot() throws IOException {
        lab = new DebianLab("lgn");
        ssh = new SshClient(lab.laptop().resolve(".ssh/config"), false);
        host = lab.addBare(1).getFirst();
        Files.writeString(host.directory().resolve("password"), "pi:" + PASSWORD + "\n");
        host.shell("chpasswd <password; usermod -aG sudo pi").expect();
    }

    @AfterAll
    void close() throws IOException {
        ssh.close();
        lab.close();
    }

    private RootShell login(String sudoers, String shared, String... typed) throws IOException {
        host.shell("echo '" + sudoers.replace(';', '\n') + "' >/etc/sudoers.d/pi")
                .expect();
        prompts.clear();
        SudoPasswords passwords = new SudoPasswords(shared, question -> {
            prompts.add(question);
            return prompts.size() > typed.length ? Optional.empty() : Optional.of(typed[prompts.size() - 1]);
        });
        return RootShell.login(ssh, SshTarget.parse("pi@" + host.name()), passwords, _ -> {});
    }

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            pi ALL=(ALL) NOPASSWD: ALL                         | another | 0
            pi ALL=(ALL) NOPASSWD: ALL; Defaults requiretty    | ''      | 0
            pi ALL=(ALL) ALL                                   | ''      | 1
            pi ALL=(ALL) ALL                                   | another | 1
            Defaults timestamp_timeout=0                       | ''      | 1
            Defaults timestamp_type=global                     | ''      | 1
            Defaults requiretty, timestamp_timeout=0           | ''      | 1
            Defaults requiretty, timestamp_timeout=0, !use_pty | ''      | 1
            """)
    void promptsOnlyWhereNeededAndKeepsTheStreamsIntact(String sudoers, String shared, int expected)
            throws IOException {
        byte[] data = new byte[1 << 20];
        new Random(1).nextBytes(data);

        RootShell shell = login(sudoers, shared, PASSWORD);

        assertThat(shell.run("id -u; echo \"$1\"", Map.of(), TIMEOUT))
                .startsWith("0\n")
                .contains(host.address());
        assertThat(shell.run("cat", Map.of(), out -> out.write(data), TIMEOUT).getBytes(StandardCharsets.ISO_8859_1))
                .isEqualTo(data);
        assertThatThrownBy(() -> shell.run("echo broken >&2; false; true", Map.of(), TIMEOUT))
                .hasMessage("broken");
        assertThat(prompts).hasSize(expected).allMatch(text -> text.endsWith("Password for sudo on pi@" + host.name()));
    }

    @Test
    void explainsWhySudoFails() throws IOException {
        String rule = "Defaults timestamp_timeout=0";
        login(rule, PASSWORD);
        assertThat(prompts).isEmpty();
        assertThatThrownBy(() -> login(rule, "")).hasMessageContainingAll("needs a password", "SKEP_SUDO_PASSWORD");
        assertThatThrownBy(() -> login(rule, "", "a", "", "c")).hasMessageEndingWith("rejected the password 3 times");
        assertThatThrownBy(() -> login("pi ALL=(ALL) !ALL", "", PASSWORD))
                .hasMessageContainingAll("not allowed", "log in as root");
    }

    @ParameterizedTest
    @ValueSource(strings = {"skep-cluster/lock", "apt/lists/lock", "dpkg/lock-frontend"})
    void waitsForALockAndSaysSo(String lock) throws IOException {
        boolean own = lock.startsWith("skep");
        host.shell("""
                mkdir -p /var/lib/skep-cluster
                systemd-run --unit holder --service-type notify -p NotifyAccess=all perl -MFcntl=:DEFAULT,:flock -e \\
                  'open F, ">>", shift; %s or die; system "systemd-notify --ready"; sleep' /var/lib/%s
                """.formatted(own ? "flock F, LOCK_EX" : "fcntl F, F_SETLK, $_ = pack(q(s x30), F_WRLCK)", lock))
                .expect();
        List<String> notices = new CopyOnWriteArrayList<>();
        HostConnector connector = new HostConnector(
                ssh,
                new SudoPasswords("", _ -> Optional.empty()),
                notice -> {
                    notices.add(notice);
                    host.shell("systemctl stop holder").expect();
                },
                InstantSource.system());

        ((SkepHost) connector.connect(SshTarget.parse(host.name()), EngineKind.SKEP))
                .installDependencies(List.of("bash"));

        assertThat(notices)
                .singleElement()
                .asString()
                .startsWith(host.name() + ": waiting up to")
                .contains(own ? "another skep cluster command" : "another package manager");
    }

    @Test
    void namesTheAgentForAKeyWithAPassphraseOnWindows() {
        lab.shell("""
                cp .ssh/key .ssh/locked
                ssh-keygen -q -p -N passphrase -f .ssh/locked
                sed 's,/key$,/locked,' .ssh/config >locked-config
                """).expect();

        assertThat(new ProvisionedLab(lab)
                        .run(
                                1,
                                "JAVA_TOOL_OPTIONS=-Dos.name=Windows skep cluster init --ssh-config locked-config "
                                        + host.name()))
                .contains("Permission denied", "Start-Service ssh-agent", "ssh-add");
    }
}
