package io.skep.build.dockerfile;

import java.util.List;
import org.jspecify.annotations.Nullable;

/** What an instruction in a stage asks for; variables in it are not replaced yet. */
public sealed interface Command {
    /**
     * A name with what it is given.
     *
     * @param value null when nothing is said, which only ARG allows
     */
    record Pair(String name, @Nullable String value) {
        /** Returns the value, the empty one when nothing is said. */
        public String text() {
            return value == null ? "" : value;
        }
    }

    /**
     * A program to run.
     *
     * @param shell whether the only word is a line for the shell
     */
    record Program(boolean shell, List<String> words) {}

    record Arg(List<Pair> pairs) implements Command {}

    record Env(List<Pair> pairs) implements Command {}

    record Label(List<Pair> pairs) implements Command {}

    /**
     * Runs a program and keeps what it changes.
     *
     * @param mounts as written
     * @param network default, none or host
     */
    record Run(Program program, List<Heredoc> heredocs, List<String> mounts, String network) implements Command {}

    /**
     * Copies files.
     *
     * @param add whether it is ADD, which fetches and unpacks
     * @param heredocs files that stand in the Dockerfile
     * @param from a stage or an image, or empty for the context
     * @param keepsGit whether a repository that is fetched is kept beside its files
     * @param unpack whether archives are unpacked; null when nothing is said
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
            implements Command {}

    record Cmd(Program program) implements Command {}

    record Entrypoint(Program program) implements Command {}

    record Shell(List<String> words) implements Command {}

    record Workdir(String path) implements Command {}

    record User(String user) implements Command {}

    record Expose(List<String> ports) implements Command {}

    record Volume(List<String> paths) implements Command {}

    record StopSignal(String signal) implements Command {}

    /**
     * How health is checked.
     *
     * @param test NONE alone, or CMD or CMD-SHELL and what follows
     */
    record Healthcheck(
            List<String> test,
            long intervalNanos,
            long timeoutNanos,
            long startPeriodNanos,
            long startIntervalNanos,
            int retries)
            implements Command {}

    record OnBuild(String instruction) implements Command {}

    record Maintainer(String name) implements Command {}
}
