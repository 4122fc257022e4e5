package io.skep.builder.buildkit;

import com.google.protobuf.ByteString;
import io.grpc.Status;
import io.grpc.StatusRuntimeException;
import io.skep.builder.buildkit.frontend.FrontendOptions;
import io.skep.builder.buildkit.progress.PlainProgress;
import io.skep.builder.buildkit.session.DirectorySession;
import io.skep.builder.plan.RemoteUrl;
import io.skep.buildkit.control.Exporter;
import io.skep.buildkit.control.SolveRequest;
import io.skep.common.EngineException;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.concurrent.ExecutionException;
import java.util.function.Consumer;

/**
 * A build of directories on this node that needs no BuildKit client, and pushes its image. It gets neither the host's
 * network nor its SSH keys.
 *
 * @param options BuildKit's frontend options
 * @param dockerfile empty if it is in a remote context
 * @param ignoreFile the content of the main context's {@code .dockerignore}
 */
public record DirectoryBuild(
        String name,
        Map<String, String> options,
        ByteString dockerfile,
        ByteString ignoreFile,
        DirectorySession inputs) {
    private static final String DOCKERFILE_DIRECTORY = "dockerfile";

    /** Writes the Dockerfile into an empty directory, and returns the session that includes it. */
    DirectorySession session(Path directory) throws IOException {
        Files.write(directory.resolve("Dockerfile"), dockerfile.toByteArray());
        Files.write(directory.resolve("Dockerfile.dockerignore"), ignoreFile.toByteArray());
        Map<String, Path> directories = new HashMap<>(inputs.directories());
        directories.put(DOCKERFILE_DIRECTORY, directory);
        return new DirectorySession(directories, inputs.secrets(), inputs.logins());
    }

    /** Returns the digest of the pushed image. An interrupt cancels the build. */
    String run(BuildJobs builds, String session, Consumer<String> output) throws InterruptedException {
        if (!options.getOrDefault("force-network-mode", "").matches("|default|none")) {
            throw EngineException.invalid("invalid build network: expected default or none");
        }
        Map<String, String> all = new HashMap<>(options);
        all.put(FrontendOptions.NO_SSH, "");
        if (!dockerfile.isEmpty()) {
            all.put("dockerfilekey", DOCKERFILE_DIRECTORY);
        }
        // Internal builds stay out of the history, which would store decrypted build arguments.
        BuildJob job = builds.start(
                SolveRequest.newBuilder()
                        .setRef(session)
                        .setSession(session)
                        .setInternal(true)
                        .addExporters(Exporter.newBuilder()
                                .setType("image")
                                .putAttrs("name", name)
                                .putAttrs("push", "true"))
                        .build(),
                (_, _) -> {});
        try {
            PlainProgress progress = new PlainProgress(job.statusFeed());
            job.statusFeed().subscribe(progress);
            Thread.ofVirtual().name("build").start(() -> {
                try {
                    var _ = job.prepare(new FrontendOptions(all), new LinkedBuilds(builds, Map.of()));
                    job.build();
                } catch (StatusRuntimeException e) {
                    job.finish(Map.of(), e);
                }
            });
            for (String line = progress.nextLine(); line != null; line = progress.nextLine()) {
                output.accept(line);
            }
            return job.result().get().getOrDefault("containerimage.digest", "");
        } catch (ExecutionException e) {
            throw EngineException.internal(
                    RemoteUrl.redactCredentials(
                            String.valueOf(Status.fromThrowable(e).getDescription())),
                    e);
        } finally {
            if (!job.result().isDone()) {
                job.cancel();
            }
        }
    }
}
