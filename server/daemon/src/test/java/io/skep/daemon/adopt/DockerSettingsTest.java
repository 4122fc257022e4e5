package io.skep.daemon.adopt;

import static org.assertj.core.api.Assertions.assertThat;

import io.skep.apitypes.finding.Finding;
import io.skep.common.json.JsonView;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.List;
import java.util.Map;
import org.junit.jupiter.api.Test;
import org.junit.jupiter.api.io.TempDir;

class DockerSettingsTest {
    @TempDir
    private Path directory;

    @Test
    void addsWhatSkepSupportsAndNamesTheRest() throws IOException {
        Path docker = Files.writeString(directory.resolve("docker.json"), "\uFEFF" + """
                {"data-root": "/mnt/docker", "log-opts": {"tag": "x"}, "log-driver": "journald", "mtu": 1400,
                 "selinux-enabled": true, "hosts": ["unix:///var/run/docker.sock", "tcp://0.0.0.0:2375"]}
                """);
        Path skep = Files.writeString(directory.resolve("skep.json"), "{\"mtu\": 1300}");

        DockerSettings settings = new DockerSettings(docker, new JsonView(Map.of("Labels", List.of("rack=1"))), skep);
        assertThat(skep).hasContent("{\"mtu\": 1300}");
        settings.write();

        assertThat(skep).hasContent("""
                {
                  "labels": ["rack=1"],
                  "log-driver": "journald",
                  "log-opts": {"tag":"x"},
                  "mtu": 1300
                }
                """);
        assertThat(settings.findings())
                .extracting(Finding::message)
                .satisfiesExactly(
                        hosts -> assertThat(hosts).contains("setting hosts", "insecure-plain-tcp"),
                        selinux -> assertThat(selinux).contains("setting selinux-enabled", "SELinux labels"));
    }
}
