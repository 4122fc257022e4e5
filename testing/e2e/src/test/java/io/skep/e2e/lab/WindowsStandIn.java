package io.skep.e2e.lab;

import static java.nio.charset.StandardCharsets.ISO_8859_1;
import static org.assertj.core.api.Assertions.assertThat;
import static org.junit.jupiter.api.Assumptions.assumeTrue;

import io.skep.linux.SearchPath;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.attribute.PosixFilePermissions;
import java.util.List;
import java.util.regex.MatchResult;
import java.util.regex.Pattern;

/**
 * A Linux Docker Engine that reports the OS {@code windows}, and lacks what Windows lacks on the network. It runs Linux
 * images. {@code docs/internals/containers.md#docker-engine-on-windows} lists the differences.
 */
public final class WindowsStandIn {
    private static final Path PROGRAMS =
            Path.of(System.getProperty("skep.home"), "testing/e2e/src/test/data/windows-engine");

    /**
     * How Go 1.19 assigns a constant of five bytes to a global string on x64. The groups are the length, and the
     * relative address without and with the garbage collector's write barrier.
     */
    private static final Pattern ASSIGNMENT = Pattern.compile(
            "(?s)\\x48\\xc7\\x05.{4}(\\x05)\\x00{3}\\x83\\x3d.{7}\\x48\\x8d.(.{4}).{16}\\x48\\x8d.(.{4})");

    /** Drops IPsec, and the echo requests (protocol 1, type 8) inside the VXLAN of the ingress network (VNI 4096). */
    private static final String FILTER = """
            table inet windows {
              chain input {
                type filter hook input priority 0
                meta l4proto esp drop
                udp dport 4789 @th,96,24 4096 @th,224,16 0x800 @th,312,8 1 @th,400,8 8 drop
              }
            }
            """;

    private WindowsStandIn() {}

    /** Starts the engine on a new host, with more flags for dockerd. It has the lab's image, and is in no swarm. */
    public static LabHost start(Lab lab, int number, String... flags) throws IOException {
        assumeTrue(System.getProperty("os.arch").equals("amd64"), "the Windows stand-in needs x64");
        LabHost host = lab.add(number);
        Path bin = Files.createDirectories(host.directory().resolve("bin"));
        byte[] dockerd = Files.readAllBytes(Path.of(SearchPath.find("dockerd").orElseThrow()));
        reportWindows(dockerd);
        Files.setPosixFilePermissions(
                Files.write(bin.resolve("dockerd"), dockerd), PosixFilePermissions.fromString("rwx------"));
        host.exec("nft", FILTER).expect();
        host.start(
                List.of("env", "PATH=" + PROGRAMS + ":" + bin + ":" + System.getenv("PATH")), EngineKind.DOCKER, flags);
        assertThat(host.docker("info", "-f{{.OSType}}").expect()).isEqualTo("windows");
        host.load(lab.image());
        return host;
    }

    /** Changes {@code OSType} of {@code docker info}, which the swarm agent reports. No setting can do that. */
    private static void reportWindows(byte[] dockerd) {
        String text = new String(dockerd, ISO_8859_1);
        ByteBuffer code = ByteBuffer.wrap(dockerd).order(ByteOrder.LITTLE_ENDIAN);
        List<MatchResult> found = ASSIGNMENT
                .matcher(text)
                .results()
                .filter(each -> text.startsWith("linux", each.end(2) + code.getInt(each.start(2))))
                .toList();
        assertThat(found).as("the assignment of OSType in Debian 12's dockerd").hasSize(1);
        MatchResult assignment = found.getFirst();
        int windows = text.indexOf("windows", assignment.end());
        code.putInt(assignment.start(1), "windows".length());
        code.putInt(assignment.start(2), windows - assignment.end(2));
        code.putInt(assignment.start(3), windows - assignment.end(3));
    }
}
