package io.skep.engine.gate;

import io.skep.common.volume.MountLabels;
import io.skep.engine.record.Config;
import io.skep.engine.record.ContainerRecord;
import java.io.IOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Optional;
import java.util.Set;
import java.util.stream.Stream;
import org.jspecify.annotations.Nullable;

/**
 * A database server in a container.
 *
 * @param directory the normalized path of its data in the container; empty if only its configuration file knows
 */
record DatabaseServer(DatabaseKind kind, String directory) {

    /** Returns the servers that a container's command starts. A client or a tool from the same image is none. */
    static List<DatabaseServer> startedBy(Config config) {
        return ContainerCommand.of(config).stream()
                .flatMap(command -> Stream.ofNullable(startedBy(command, config)))
                .toList();
    }

    private static @Nullable DatabaseServer startedBy(ContainerCommand command, Config config) {
        DatabaseKind kind = kindOf(command, config);
        if (kind == null || command.hasAny("--version", "-V", "-v", "--help", "-C", "--sentinel")) {
            return null;
        }
        String directory = kind == DatabaseKind.REDIS
                ? command.option("--dir")
                : command.option("-D", "--pgdata", "data_directory");
        // The variable in a script's -D "$PGDATA" is not expanded yet.
        if (directory.isEmpty() || directory.contains("$")) {
            directory = kind == DatabaseKind.REDIS ? config.getWorkingDir() : variable(config, "PGDATA");
        }
        if (directory.isEmpty() || directory.equals("/")) {
            return new DatabaseServer(kind, "");
        }
        return new DatabaseServer(
                kind,
                MountLabels.normalized(
                        directory.startsWith("/") ? directory : config.getWorkingDir() + "/" + directory));
    }

    private static @Nullable DatabaseKind kindOf(ContainerCommand command, Config config) {
        boolean implied = command.isEntrypointWithOptions();
        if ((command.program().equals("pg_ctl") && command.hasAny("start", "restart"))
                || command.path().matches("(.*/)?(patroni|run-postgresql|postgresql/run\\.sh)")
                || (implied && !variable(config, "PGDATA").isEmpty())) {
            return DatabaseKind.POSTGRESQL;
        } else if (command.path().matches(".*/(redis|valkey)/run\\.sh")
                || (implied && !(variable(config, "REDIS_VERSION") + variable(config, "VALKEY_VERSION")).isEmpty())) {
            return DatabaseKind.REDIS;
        }
        return DatabaseKind.servedBy(command.program());
    }

    /** Returns the server that a container's configuration mentions, whether or not its command starts it, or null. */
    static @Nullable DatabaseServer suggestedBy(Config config) {
        String postgresql = variable(config, "PGDATA");
        if (!postgresql.isEmpty()) {
            return new DatabaseServer(DatabaseKind.POSTGRESQL, MountLabels.normalized(postgresql));
        }
        List<String> words = ContainerCommand.arguments(config)
                .flatMap(argument -> Stream.of(argument.split("\\s+", -1)))
                .toList();
        if (words.stream()
                .noneMatch(word -> DatabaseKind.servedBy(ContainerCommand.fileName(word)) == DatabaseKind.REDIS)) {
            return null;
        }
        String directory = new ContainerCommand("", words).option("--dir");
        return new DatabaseServer(
                DatabaseKind.REDIS, MountLabels.normalized(directory.isEmpty() ? config.getWorkingDir() : directory));
    }

    static String variable(Config config, String name) {
        return config.getEnvList().reversed().stream()
                .filter(variable -> variable.startsWith(name + "="))
                .map(variable -> variable.substring(name.length() + 1))
                .findFirst()
                .orElse("");
    }

    /**
     * Returns the servers that run in some containers, by container ID, whichever script has started them. Both
     * databases make their data directory their working directory.
     */
    static Map<String, Set<DatabaseServer>> runningIn(List<ContainerRecord> containers) {
        Map<Long, String> idByPid = new HashMap<>();
        containers.forEach(container -> idByPid.put((long) container.getState().getPid(), container.getId()));
        idByPid.remove(0L);
        Map<String, Set<DatabaseServer>> found = new HashMap<>();
        if (idByPid.isEmpty()) {
            return found;
        }
        ProcessHandle.allProcesses().forEach(process -> {
            DatabaseServer server = runningAs(process.pid());
            if (server != null) {
                Stream.iterate(Optional.of(process), Optional::isPresent, each -> each.flatMap(ProcessHandle::parent))
                        .flatMap(each ->
                                Stream.ofNullable(idByPid.get(each.orElseThrow().pid())))
                        .findFirst()
                        .ifPresent(id ->
                                found.computeIfAbsent(id, _ -> new HashSet<>()).add(server));
            }
        });
        return found;
    }

    private static @Nullable DatabaseServer runningAs(long pid) {
        Path process = Path.of("/proc", Long.toString(pid));
        try {
            DatabaseKind kind = DatabaseKind.servedBy(
                    Files.readString(process.resolve("comm")).strip());
            // The link has the path in the process's own mount namespace.
            return kind == null
                    ? null
                    : new DatabaseServer(
                            kind, Files.readSymbolicLink(process.resolve("cwd")).toString());
        } catch (IOException _) {
            // It has exited.
            return null;
        }
    }
}
