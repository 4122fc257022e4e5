package io.skep.engine.runtime;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Map;
import java.util.stream.Stream;
import org.junit.jupiter.api.AfterEach;
import org.junit.jupiter.api.BeforeEach;
import org.junit.jupiter.api.Tag;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.Timeout;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** The choice of the default runtime, with the real crun and runc, and with faults in a wrapper around crun. */
@Timeout(120)
@Tag("privileged")
final class RuntimeChoiceTest {
    @TempDir
    private Path directory;

    private CgroupParent parent;
    private HostFeatures host = HostFeatures.probe();
    private AppArmor appArmor = AppArmor.OF_HOST;

    @BeforeEach
    void chooseCgroup() throws IOException {
        parent = CgroupParent.of("/skep-test-" + directory.getFileName());
    }

    @AfterEach
    void leavesNothingBehind() throws IOException {
        parent.removeIfEmpty();
        assertThat(directory.resolve("probe")).doesNotExist();
        try (Stream<Path> hierarchies = Files.list(Path.of("/sys/fs/cgroup"))) {
            assertThat(hierarchies.map(each -> Path.of(each + parent.path()))).noneMatch(Files::exists);
        }
        assertThat(Path.of("/sys/fs/cgroup" + parent.path())).doesNotExist();
    }

    private RuntimeChoice choose(String crun, String configured) throws InterruptedException {
        return RuntimeChoice.of(
                Runtimes.of(Map.of("runc", "runc", "crun", crun), configured, _ -> true),
                !configured.isEmpty(),
                host,
                new RuntimeProbe(directory.resolve("probe"), parent.path(), host, appArmor));
    }

    /** Returns a crun that first runs a command if it gets an argument. */
    private String crunWith(String word, String command) throws IOException {
        Path script = Files.writeString(directory.resolve("crun"), """
                #!/bin/sh
                case " $* " in *" %s "*) %s ;; esac
                exec crun "$@"
                """.formatted(word, command));
        return Files.setAttribute(script, "unix:mode", 0700).toString();
    }

    @ParameterizedTest
    @CsvSource({"'', crun", "crun, crun", "runc, runc"})
    void realRuntimesWork(String configured, String chosen) throws Exception {
        RuntimeChoice choice = choose("crun", configured);

        assertThat(choice.warning()).isEmpty();
        assertThat(choice.works()).isTrue();
        assertThat(choice.runtimes().defaultName()).isEqualTo(chosen);
    }

    @ParameterizedTest
    @CsvSource(delimiter = '@', textBlock = """
            run       @ ! grep -q /run/secrets/ config.json || { echo no secrets; exit 1; } @ failed: no secrets
            run       @ ! grep -q docker-init config.json || { echo no init; exit 1; }      @ failed: no init
            run       @ ! grep -q seccomp config.json || { echo no seccomp; exit 1; }       @ failed: no seccomp
            run       @ sed -i 's/"rro",//g' config.json       @ is writable
            run       @ exit 0                                 @ exit status 0 without a result
            run       @ crun $1 $2 create $4 $5 $6; exit 3     @ exit status 3 without a result
            --version @ exec echo crun version 0.17            @ version 0.17 is older than 1.5
            --version @ exit 1                                 @ printed no version
            """)
    void fallsBackToRuncAndSaysWhy(String word, String fault, String reason) throws Exception {
        RuntimeChoice choice = choose(crunWith(word, fault), "");

        assertThat(choice.works()).isTrue();
        assertThat(choice.runtimes().defaultName()).isEqualTo("runc");
        assertThat(choice.warning().orElseThrow())
                .startsWith("runtime crun failed its check: ")
                .contains(reason)
                .endsWith("; new containers use runc");
    }

    /** Uses fake AppArmor kernel files; bin/trial stock-hosts has the real ones. */
    @Test
    void loadsTheAppArmorProfileBeforeTheContainerStarts() throws Exception {
        // On a host with AppArmor, the container also needs the real profile.
        appArmor.require(appArmor.profile("", false));
        Path loaded = directory.resolve("loaded");
        Path parser = Files.writeString(directory.resolve("parser"), "#!/bin/sh\ncat >" + loaded + "\n");
        appArmor = new AppArmor(
                Files.writeString(directory.resolve("enabled"), "Y\n"),
                Files.createFile(directory.resolve("profiles")),
                Files.setAttribute(parser, "unix:mode", 0700));

        RuntimeChoice choice = choose(crunWith("run", "grep -q 'profile docker-default' " + loaded + " || exit"), "");

        assertThat(choice.warning()).isEmpty();
        assertThat(choice.runtimes().defaultName()).isEqualTo("crun");
    }

    @Test
    void keepsAConfiguredRuntimeThatFails() throws Exception {
        RuntimeChoice choice = choose(crunWith("run", "echo broken; exit 1"), "crun");

        assertThat(choice.works()).isFalse();
        assertThat(choice.runtimes().defaultName()).isEqualTo("crun");
        assertThat(choice.warning().orElseThrow()).contains("failed: broken; new containers use crun and may fail");
    }

    @Test
    void rejectsCrunWithHybridCgroups() throws Exception {
        host = new HostFeatures(host.unifiedCgroups(), true, host.controllers(), host.capabilities());
        RuntimeChoice choice = choose("crun", "");

        assertThat(choice.runtimes().defaultName()).isEqualTo("runc");
        assertThat(choice.warning().orElseThrow()).contains("hybrid cgroup");
        assertThatThrownBy(() -> choice.runtimes().check("crun"))
                .hasMessageStartingWith("runtime crun does not support this host's hybrid cgroup")
                .hasMessageEndingWith("systemd.unified_cgroup_hierarchy=1");
    }
}
