package io.skep.cli.compose;

import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine;
import picocli.CommandLine.Option;

/** The options of {@code skep compose} that precede the verb. */
final class ComposeOptions {
    enum Ansi {
        AUTO,
        NEVER,
        ALWAYS
    }

    enum Progress {
        AUTO,
        TTY,
        PLAIN,
        QUIET
    }

    @Option(
            names = {"-f", "--file"},
            paramLabel = "FILE",
            description = "Compose file, or - for standard input; later ones override earlier ones"
                    + " (default: COMPOSE_FILE, or the Compose file of this directory or of one above it)")
    List<String> files = new ArrayList<>();

    @Option(
            names = {"-p", "--project-name"},
            paramLabel = "NAME",
            description = "Name of the stack (default: COMPOSE_PROJECT_NAME, name in the file, or its directory)")
    String name = "";

    @Option(
            names = "--project-directory",
            paramLabel = "DIR",
            description = "Base of relative paths, with the .env file (default: directory of the first file)")
    @Nullable
    Path directory;

    @Option(
            names = "--env-file",
            paramLabel = "FILE",
            description = "File of variables to read instead of .env (default: COMPOSE_ENV_FILES)")
    List<String> variableFiles = new ArrayList<>();

    @Option(
            names = "--profile",
            paramLabel = "PROFILE",
            description = "Profile to activate, or * for all (default: COMPOSE_PROFILES)")
    List<String> profiles = new ArrayList<>();

    @Option(
            names = "--ignore",
            paramLabel = "KEY",
            split = ",",
            scope = CommandLine.ScopeType.INHERIT,
            description = "Key of the files to leave out, such as pid, or web.pid for one service")
    List<String> ignored = new ArrayList<>();

    @Option(
            names = "--dry-run",
            scope = CommandLine.ScopeType.INHERIT,
            description = "Change nothing, and say what would change")
    boolean dryRun;

    @Option(
            names = "--ansi",
            paramLabel = "WHEN",
            description = "When to colour logs: auto, never or always (default: COMPOSE_ANSI, or auto)")
    @Nullable
    Ansi ansi;

    @Option(names = "--no-ansi", hidden = true)
    boolean noAnsi;

    @Option(
            names = "--progress",
            paramLabel = "MODE",
            description = "With quiet, print no progress; auto, tty and plain print lines (default: COMPOSE_PROGRESS)")
    @Nullable
    Progress progress;

    @Option(
            names = "--parallel",
            paramLabel = "COUNT",
            description = "No effect: builds run one at a time, and each node limits its own downloads")
    @Nullable
    Integer parallel;

    @Option(names = "--compatibility", description = "No effect: the keys under deploy always apply")
    boolean compatibility;
}
