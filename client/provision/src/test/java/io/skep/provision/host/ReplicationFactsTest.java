package io.skep.provision.host;

import static org.assertj.core.api.Assertions.assertThat;
import static org.assertj.core.api.Assertions.assertThatThrownBy;

import io.skep.provision.host.ReplicationFacts.Drawback;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

/** Runs {@code replication-facts.sh} on a directory that has the files of a kernel and of its devices. */
final class ReplicationFactsTest {
    private static final String MODULES = "lib/modules/" + System.getProperty("os.version") + "/modules.dep";

    @TempDir
    Path root;

    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            kernel/drivers/block/drbd/drbd.ko.xz: kernel/lib/lru_cache.ko.xz | ''                 | []
            kernel/drivers/block/loop.ko.zst:                                | ''                 | [NO_MODULE]
            updates/dkms/drbd.ko:                                            | ''                 | [OTHER_MODULE]
            ''                                                               | version: 8.4.11    | []
            kernel/drivers/block/drbd/drbd.ko:                               | version: 9.2.12    | [OTHER_MODULE]
            """)
    void findsTheModuleWithoutLoadingIt(String listed, String loaded, String drawbacks) throws IOException {
        program("lib/drbd/drbdsetup-84", "");
        write(MODULES, listed);
        if (!loaded.isEmpty()) {
            write("proc/drbd", loaded);
        }

        assertThat(observe("").drawbacks()).hasToString(drawbacks);
    }

    @Test
    void findsTheToolsAndTheReplicas() throws IOException {
        write("data/engine/volumes/.replicas/handler", "");
        assertThat(observe("").drawbacks()).containsExactly(Drawback.NO_MODULE, Drawback.NO_TOOLS);
        assertThat(observe("").hasReplicas()).isFalse();

        program("usr/lib/drbd/drbdsetup-84", "");
        write("data/engine/volumes/.replicas/one/data", "");
        assertThat(observe("").drawbacks()).containsExactly(Drawback.NO_MODULE);
        assertThat(observe("").hasReplicas()).isTrue();
    }

    @ParameterizedTest
    @CsvSource({"SD, true", "MMC, false"})
    void tellsAnSdCardFromAnEmmc(String type, boolean expected) throws IOException {
        program("bin/lsblk", "echo dm-0; echo mmcblk0p2; echo mmcblk0");
        write("sys/block/mmcblk0/device/type", type);

        assertThat(observe("").drawbacks().contains(Drawback.SD_CARD)).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource({"wlan0, true", "eth0, false", "'', true"})
    void examinesTheGivenInterfaceOrThatOfTheDefaultRoute(String link, boolean expected) throws IOException {
        write("sys/class/net/wlan0/phy80211/name", "phy0");
        write(
                "proc/net/route",
                "eth0 0001A8C0 00000000 0001 0 0 0 00FFFFFF\nwlan0 00000000 0102A8C0 0003 0 0 0 00000000");

        assertThat(observe(link).drawbacks().contains(Drawback.WIFI)).isEqualTo(expected);
    }

    @ParameterizedTest
    @CsvSource({"0, 16384, []", "10, 16384, [LARGE_PAGES]", "10, 4096, [NO_DEVICE]"})
    void triesADeviceAndRemovesIt(int status, int pageBytes, String drawbacks) throws IOException {
        write("proc/drbd", "version: 8.4.11");
        program("bin/id", "echo 0");
        program("bin/getconf", "echo " + pageBytes);
        program("lib/drbd/drbdsetup-84", "echo $1 >>$ROOT/calls; [ $1 != new-minor ] || exit " + status);

        assertThat(observe("").drawbacks()).hasToString(drawbacks);
        assertThat(root.resolve("calls")).hasContent("new-resource\nnew-minor\ndown");
    }

    @Test
    void aHostWithReplicasNeedsDrbdInItsNextKernel() throws IOException {
        program("bin/uname", "echo 6.8.0-99-generic");
        program("bin/apt-cache", "");
        for (String release : List.of("6.8.0-99-generic", "6.8.0-100-generic", "6.9.0-1-raspi")) {
            write("lib/modules/" + release + "/kernel/loop.ko", "");
        }
        LinuxScript check = LinuxScript.requireDrbdInNextKernel();
        var _ = run(check);

        write("proc/drbd", " 0: cs:Connected ro:Primary/Secondary ds:UpToDate/UpToDate C r-----");
        assertThatThrownBy(() -> run(check)).hasMessageContaining("linux-modules-extra-6.8.0-100-generic");
        write("lib/modules/6.8.0-100-generic/modules.dep", "kernel/drivers/block/drbd/drbd.ko.zst:");
        var _ = run(check);
    }

    private ReplicationFacts observe(String link) throws IOException {
        return run(LinuxScript.replicationFacts(root + "/data", link));
    }

    private ReplicationFacts run(LinuxScript script) throws IOException {
        return ReplicationFacts.run(script, Map.of("ROOT", root.toString(), "PATH", root + "/bin:/usr/bin:/bin"));
    }

    private void program(String name, String script) throws IOException {
        write(name, "#!/bin/sh\n" + script);
        Files.setAttribute(root.resolve(name), "unix:mode", 0755);
    }

    private void write(String name, String text) throws IOException {
        Path file = root.resolve(name);
        Files.createDirectories(file.getParent());
        Files.writeString(file, text + "\n");
    }
}
