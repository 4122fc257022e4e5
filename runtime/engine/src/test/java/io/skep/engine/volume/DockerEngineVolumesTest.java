package io.skep.engine.volume;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import org.junit.jupiter.api.io.TempDir;
import org.junit.jupiter.params.ParameterizedTest;
import org.junit.jupiter.params.provider.CsvSource;

final class DockerEngineVolumesTest {
    @ParameterizedTest
    @CsvSource(delimiter = '|', textBlock = """
            {}                          | var/lib/docker
            {                           | var/lib/docker
            {"data-root": "ROOT/disk"}  | disk
            {"graph": "ROOT/disk"}      | disk
            {}                          | var/snap/docker/common/var-lib-docker
            """)
    void findsOnlyVolumesWithFiles(String settings, String dataRoot, @TempDir Path root) throws IOException {
        Files.writeString(
                Files.createDirectories(root.resolve("etc/docker")).resolve("daemon.json"),
                settings.replace("ROOT", root.toString()));
        Path data = Files.createDirectories(root.resolve(dataRoot, "volumes/db/_data"));
        DockerEngineVolumes volumes = new DockerEngineVolumes(root);
        assertThat(volumes.find("db")).isEmpty();
        Files.createFile(data.resolve("rows"));
        assertThat(volumes.find("db")).contains(data);
        assertThat(volumes.find("other")).isEmpty();
        assertThat(volumes.find("../volumes/db")).isEmpty();
    }
}
