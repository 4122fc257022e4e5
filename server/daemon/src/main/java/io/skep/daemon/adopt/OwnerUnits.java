package io.skep.daemon.adopt;

import io.skep.http.DockerSnapshot;
import io.skep.linux.AtomicFiles;
import java.io.IOException;
import java.nio.file.DirectoryStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.HashSet;
import java.util.List;
import java.util.Set;
import java.util.TreeSet;
import java.util.regex.Pattern;
import java.util.stream.Stream;

/**
 * The owner's systemd services that start containers with the docker CLI. They are held while the engines change,
 * because they would start or remove containers meanwhile.
 */
final class OwnerUnits {
    private static final Path UNITS = Path.of("/etc/systemd/system");
    private static final String DROP_IN = "zz-skep-adopted-app.conf";
    private static final Pattern STARTS_PROJECT = Pattern.compile("\\bdocker[ -]compose( [^;]*)? (up|start)\\b");
    private static final Pattern STARTS_CONTAINER = Pattern.compile("\\bdocker( container)? (run|start) ");

    private OwnerUnits() {}

    private static List<String> find() throws IOException, InterruptedException {
        return select(
                HostCommand.run("systemctl", "show", "--all", "--property=Id,ExecStart,ActiveState", "*.service"));
    }

    /** An inactive service with {@code docker run} is a job, such as a backup, which works with Skep too. */
    static List<String> select(String shown) {
        return Stream.of(shown.split("\n\n", -1))
                .filter(unit -> STARTS_PROJECT.matcher(unit).find()
                        || (STARTS_CONTAINER.matcher(unit).find()
                                && unit.lines().anyMatch("ActiveState=active"::equals)))
                .flatMap(unit -> unit.lines().filter(line -> line.startsWith("Id=")))
                .map(line -> line.substring("Id=".length()))
                .sorted()
                .toList();
    }

    /** Returns the active services that start containers, or that stop with {@code docker.service}. */
    static List<String> findActive() throws IOException, InterruptedException {
        Set<String> units = new TreeSet<>(find());
        for (String relation : List.of("RequiredBy", "BoundBy", "ConsistsOf")) {
            Stream.of(EngineUnits.property("docker.service", relation).split(" ", -1))
                    .filter(unit -> unit.endsWith(".service"))
                    .forEach(units::add);
        }
        List<String> active = new ArrayList<>();
        for (String unit : units) {
            if (EngineUnits.isActive(unit)) {
                active.add(unit);
            }
        }
        return active;
    }

    /** Returns the IDs of the containers that these services run with {@code --rm}, and so create again themselves. */
    static List<String> transientContainers(List<String> units, DockerSnapshot engine)
            throws IOException, InterruptedException {
        Set<String> words = new HashSet<>();
        for (String unit : units) {
            String command = EngineUnits.property(unit, "ExecStart");
            if (STARTS_CONTAINER.matcher(command).find()) {
                words.addAll(List.of(command.split("[\\s=\"']+", -1)));
            }
        }
        return engine.containers().stream()
                .filter(container -> container.flag("HostConfig", "AutoRemove")
                        && (words.contains(DockerSnapshot.name(container))
                                || (!words.contains("--name") && words.contains(container.text("Config", "Image")))))
                .map(container -> container.text("Id"))
                .toList();
    }

    /** Starts services that were held, without waiting for them. */
    static void start(List<String> units) throws IOException, InterruptedException {
        for (String unit : units) {
            HostCommand.run("systemctl", "start", "--no-block", unit);
        }
    }

    /** Keeps services from starting, and from removing their containers or volumes as they stop. */
    static void hold(List<String> units) throws IOException, InterruptedException {
        for (String unit : units) {
            Path file = UNITS.resolve(unit + ".d").resolve(DROP_IN);
            EngineUnits.write(file, """
                    # Skep runs this service's containers; "skep cluster leave" removes this file.
                    [Unit]
                    ConditionPathExists=!%s
                    [Service]
                    Restart=no
                    ExecStop=
                    ExecStopPost=
                    """.formatted(file));
        }
        if (!units.isEmpty()) {
            HostCommand.run("systemctl", "daemon-reload");
        }
    }

    /** Lets all held services start again, as they do at the next boot. */
    static void release() throws IOException, InterruptedException {
        try (DirectoryStream<Path> directories = Files.newDirectoryStream(UNITS, "*.service.d")) {
            for (Path directory : directories) {
                AtomicFiles.delete(directory.resolve(DROP_IN));
            }
        }
        HostCommand.run("systemctl", "daemon-reload");
    }
}
