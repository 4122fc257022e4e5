package io.skep.engine.container;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.engine.container.ContainerUsage.BlockIo;
import io.skep.engine.container.ContainerUsage.Cpu;
import io.skep.engine.container.ContainerUsage.Memory;
import io.skep.engine.container.ContainerUsage.NetworkIo;
import io.skep.engine.container.ContainerUsage.Traffic;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

/** A machine has only one cgroup version, so both are tested on files in the kernel's formats. */
class ContainerUsageTest {
    @TempDir
    Path root;

    private void write(String name, String text) throws IOException {
        Path file = root.resolve(name);
        Files.createDirectories(file.getParent());
        Files.writeString(file, text);
    }

    private void cgroup(String controller, String name, String text) throws IOException {
        write("sys/fs/cgroup/" + controller + "/skep/c/" + name, text);
    }

    private ContainerUsage usage(boolean unified) {
        return new ContainerUsage(root.toString(), "/skep/c", unified, 7);
    }

    private static void assertCounters(ContainerUsage usage) {
        assertThat(usage.cpuSeconds()).isEqualTo(3.5);
        assertThat(usage.cpu()).isEqualTo(new Cpu(2, 1.5, 40, 4, 0.25));
        assertThat(usage.memory()).isEqualTo(new Memory(9000, 6000, 4000, 5000));
        assertThat(usage.memoryLimitBytes()).isZero();
        assertThat(usage.blockIo()).containsExactly(new BlockIo("8:0", 1, 2, 4096, 8192));
    }

    @Test
    void findsAFrozenCgroupAndAStoppedMainProcess() throws IOException {
        for (boolean frozen : new boolean[] {false, true}) {
            cgroup("", "cgroup.events", "populated 1\nfrozen " + (frozen ? 1 : 0) + "\n");
            cgroup("freezer", "freezer.state", frozen ? "FROZEN\n" : "THAWED\n");
            write("proc/7/stat", "7 (a) T (b) " + (frozen ? "T" : "S") + " 1 7\n");

            assertThat(usage(true).isFrozen()).isEqualTo(frozen);
            assertThat(usage(false).isFrozen()).isEqualTo(frozen);
            assertThat(usage(true).isMainProcessStopped()).isEqualTo(frozen);
        }
    }

    @Test
    void readsCgroupV2() throws IOException {
        cgroup("", "cpu.stat", """
                usage_usec 3500000
                user_usec 2000000
                system_usec 1500000
                nr_periods 40
                nr_throttled 4
                throttled_usec 250000
                """);
        cgroup("", "memory.current", "9000\n");
        cgroup("", "memory.max", "max\n");
        cgroup("", "memory.stat", "anon_thp 1\nfile_mapped 2\ninactive_file 3000\nanon 5000\nfile 4000\n");
        cgroup("", "io.stat", "8:0 rbytes=4096 wbytes=8192 rios=1 wios=2 dbytes=0 dios=0\n");

        assertCounters(usage(true));
    }

    @Test
    void readsCgroupV1() throws IOException {
        cgroup("cpuacct", "cpuacct.usage", "3500000000\n");
        cgroup("cpuacct", "cpuacct.stat", "user 200\nsystem 150\n");
        cgroup("cpu", "cpu.stat", "nr_periods 40\nnr_throttled 4\nthrottled_time 250000000\n");
        cgroup("memory", "memory.usage_in_bytes", "9000\n");
        cgroup("memory", "memory.limit_in_bytes", "9223372036854771712\n");
        cgroup(
                "memory",
                "memory.stat",
                "total_cache 4000\ntotal_rss_huge 1\ntotal_rss 5000\ntotal_inactive_file 3000\n");
        cgroup("blkio", "blkio.throttle.io_service_bytes_recursive", "8:0 Read 4096\n8:0 Write 8192\nTotal 12288\n");
        cgroup("blkio", "blkio.throttle.io_serviced_recursive", "8:0 Read 1\n8:0 Write 2\nTotal 3\n");

        assertCounters(usage(false));
    }

    @Test
    void readsProcessesAndInterfaces() throws IOException {
        cgroup("", "cgroup.procs", "7\n8\n9\n");
        write("proc/7/stat", "7 (sh) S 1\n");
        write("proc/9/stat", "9 (odd) Z name) R 7\n");
        write("proc/7/net/dev", """
                Inter-|   Receive |  Transmit
                 face |bytes packets errs drop fifo frame compressed multicast|bytes packets errs drop fifo colls
                    lo:     50 1 0 0 0 0 0 0  50 1 0 0 0 0 0 0
                 tunl0:      0 0 0 0 0 0 0 0   0 0 0 0 0 0 0 0
                  eth0:12345678 2 3 4 0 0 0 0 500 6 7 8 0 0 0 0
                """);

        assertThat(usage(true).processStates()).isEqualTo("SR");
        assertThat(usage(true).networkIo())
                .containsExactly(new NetworkIo("eth0", new Traffic(12345678, 2, 3, 4), new Traffic(500, 6, 7, 8)));
    }

    @Test
    void containerThatHasExitedHasNoCounters() {
        assertThat(usage(true).cpuSeconds()).isNegative();
        assertThat(usage(false).cpuSeconds()).isNegative();
        assertThat(usage(false).networkIo()).isEmpty();
    }
}
