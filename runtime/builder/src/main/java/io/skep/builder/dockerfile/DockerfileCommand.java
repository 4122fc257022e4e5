package io.skep.builder.dockerfile;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** A parsed instruction of a stage. Variables are not expanded yet. */
public sealed interface DockerfileCommand {
    /**
     * A name and its value.
     *
     * @param value null if omitted, which only ARG allows
     */
    record KeyValue(String name, @Nullable String value) {
        /** Returns the value, or an empty string if it was omitted. */
        public String text() {
            return value == null ? "" : value;
        }
    }

    /**
     * A command line in shell form or exec form.
     *
     * @param shell whether it is in shell form, with the whole line as the only word
     */
    record CommandLine(boolean shell, List<String> words) {}

    record Arg(List<KeyValue> pairs) implements DockerfileCommand {}

    record Env(List<KeyValue> pairs) implements DockerfileCommand {}

    record Label(List<KeyValue> pairs) implements DockerfileCommand {}

    /**
     * A RUN instruction.
     *
     * @param mounts the unparsed values of {@code --mount}
     * @param network default, none or host
     */
    record Run(CommandLine commandLine, List<Heredoc> heredocs, List<String> mounts, String network)
            implements DockerfileCommand {}

    /**
     * A COPY or ADD instruction.
     *
     * @param add whether it is ADD, which also downloads and extracts
     * @param heredocs inline files
     * @param from a stage or an image; empty for the context
     * @param keepsGit whether the .git directory of a fetched repository is kept
     * @param unpack whether archives are extracted; null if unspecified
     */
    record Copy(
            boolean add,
            List<String> sources,
            List<Heredoc> heredocs,
            String target,
            String from,
            String owner,
            String mode,
            boolean parents,
            List<String> excludes,
            String checksum,
            boolean keepsGit,
            @Nullable Boolean unpack)
            implements DockerfileCommand {}

    record Cmd(CommandLine commandLine) implements DockerfileCommand {}

    record Entrypoint(CommandLine commandLine) implements DockerfileCommand {}

    record Shell(List<String> words) implements DockerfileCommand {}

    record Workdir(String path) implements DockerfileCommand {}

    record User(String user) implements DockerfileCommand {}

    record Expose(List<String> ports) implements DockerfileCommand {}

    record Volume(List<String> paths) implements DockerfileCommand {}

    record StopSignal(String signal) implements DockerfileCommand {}

    /**
     * A HEALTHCHECK instruction.
     *
     * @param test NONE, or CMD or CMD-SHELL followed by the command
     */
    record Healthcheck(
            List<String> test,
            long intervalNanos,
            long timeoutNanos,
            long startPeriodNanos,
            long startIntervalNanos,
            int retries)
            implements DockerfileCommand {}

    record OnBuild(String instruction) implements DockerfileCommand {}

    record Maintainer(String name) implements DockerfileCommand {}
}
