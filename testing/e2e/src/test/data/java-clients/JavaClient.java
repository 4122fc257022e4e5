import com.github.dockerjava.api.DockerClient;
import com.github.dockerjava.api.command.BuildImageCmd;
import com.github.dockerjava.core.DefaultDockerClientConfig;
import com.github.dockerjava.core.DockerClientImpl;
import com.github.dockerjava.zerodep.ZerodepDockerHttpClient;
import java.io.IOException;
import java.io.InputStream;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.Set;
import org.apache.commons.io.input.TeeInputStream;
import org.testcontainers.images.builder.ImageFromDockerfile;

/**
 * Builds an image without cache on DOCKER_HOST, and keeps the context as it was sent: {@code JavaClient
 * java|testcontainers CONTEXT NAME ARCHIVE}.
 */
final class JavaClient {
    private JavaClient() {}

    public static void main(String[] arguments) throws IOException {
        Path context = Path.of(arguments[1]);
        String name = arguments[2];
        Path archive = Path.of(arguments[3]);
        if (arguments[0].equals("testcontainers")) {
            new ImageFromDockerfile(name, false)
                    .withFileFromPath(".", context)
                    .withBuildImageCmdModifier(build -> prepare(build, archive))
                    .get();
            return;
        }
        var config = DefaultDockerClientConfig.createDefaultConfigBuilder().build();
        var http = new ZerodepDockerHttpClient.Builder().dockerHost(config.getDockerHost());
        try (DockerClient client = DockerClientImpl.getInstance(config, http.build())) {
            prepare(client.buildImageCmd(context.toFile()), archive)
                    .withTags(Set.of(name))
                    .start()
                    .awaitImageId();
        }
    }

    private static BuildImageCmd prepare(BuildImageCmd build, Path archive) {
        try {
            InputStream sent = new TeeInputStream(build.getTarInputStream(), Files.newOutputStream(archive), true);
            return build.withNoCache(true).withTarInputStream(sent);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
