package io.skep.provision.host;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class BeforeRemovalScriptTest {
    /** Docker is active if the file {@code active} exists. */
    private static final String SETUP = """
            ROOT=$PWD
            systemctl() { [ -e active ]; }
            add() { for path; do mkdir -p "$(dirname "$path")"; echo text >"$path"; done; }
            add etc/docker/daemon.json etc/skep/daemon.json etc/systemd/system/docker.service.d/zz-skep-guard.conf
            echo '{"debug": true, "data-root": "/disk/docker"}' >etc/docker/daemon.json
            """;

    @ParameterizedTest
    @CsvSource({
        "disk/docker/containers/1/config.v2.json, true",
        "disk/docker/swarm/state.json, true",
        "etc/systemd/system/docker.service.d/zz-skep-adoption.conf, true",
        "disk/docker/image/overlay2/repositories.json, false",
        "disk/docker/containers/1/config.v2.json active, false",
        "disk/docker/containers/1/config.v2.json etc/systemd/system/skepd.socket.d/beside-docker.conf, false"
    })
    void dockerStaysBlockedOnlyIfSkepHasReplacedItsContainers(String files, boolean blocked, @TempDir Path root)
            throws IOException, InterruptedException {
        String output = run(root, "add " + files + "; hold_docker");

        Path dropIns = root.resolve("etc/systemd/system/docker.service.d");
        assertThat(Files.exists(dropIns.resolve("zz-skep-adoption.conf"))).isEqualTo(blocked);
        assertThat(output.contains("Docker stays blocked")).isEqualTo(blocked);
        assertThat(dropIns.resolve("zz-skep-guard.conf")).doesNotExist();
    }

    @Test
    void namesTheVolumesWithDataInTheConfiguredDirectory(@TempDir Path root) throws IOException, InterruptedException {
        assertThat(run(root, """
                printf '{\\n  "data-root":\\n "/disk/my skep"\\n}' >etc/skep/daemon.json
                add 'disk/my skep/engine/volumes/photos/_data/.a' 'disk/my skep/engine/volumes/db/_data/rows'
                mkdir -p 'disk/my skep/engine/volumes/empty/_data'
                name_data
                """))
                .isEqualTo("these volumes stay in /disk/my skep/engine/volumes/NAME/_data: db, photos\n");
    }

    private static String run(Path root, String lines) throws IOException, InterruptedException {
        Process process = new ProcessBuilder("sh", "-euc", HostScripts.load("before-removal") + SETUP + lines)
                .directory(root.toFile())
                .redirectErrorStream(true)
                .start();
        String output = new String(process.getInputStream().readAllBytes(), StandardCharsets.UTF_8);
        assertThat(process.waitFor()).as(output).isZero();
        return output;
    }
}
