package io.skep.e2e.lab;

import static org.assertj.core.api.Assertions.assertThat;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;

/**
 * A service that commits numbered rows to a SQLite database in a named volume.
 *
 * <p>After each commit it appends the row to a file outside all hosts' disks, which plays the client that got the
 * acknowledgement. A row holds its number and the ID of the task that wrote it, so a database that started over cannot
 * pass for the original.
 */
public final class SqliteWriter {
    public static final String IMAGE = "sqlite:1";

    private static final String SCRIPT = """
            trap 'exit 0' TERM
            while :; do
              row=$(sqlite3 -bail -cmd '.timeout 5000' /data/db "pragma synchronous=extra;
                create table if not exists rows (number integer primary key, task text);
                insert into rows (task) values ('$TASK');
                select * from rows where number = last_insert_rowid()") && echo "$row" >>/acknowledged/rows
              sleep 0.2
            done""";

    private final Lab lab;
    private final String service;
    private final Path acknowledgements;

    /** Prepares a writer whose service has that name. */
    public SqliteWriter(Lab lab, String service) {
        this.lab = lab;
        this.service = service;
        this.acknowledgements = lab.state().resolve("acknowledged-" + service).resolve("rows");
    }

    /** Builds {@link #IMAGE} from this machine's sqlite3, and loads it on the hosts. */
    public static void loadImage(Lab lab, List<LabHost> hosts) {
        Path image = lab.image(IMAGE, List.of("/usr/bin/sqlite3"));
        hosts.forEach(host -> host.load(image));
    }

    /**
     * Creates the service, and returns the CLI's output.
     *
     * @param mount the volume's options for {@code --mount}, without the target, such as {@code src=data}
     */
    public Shell.Result create(LabHost via, String mount, String... flags) {
        try {
            Files.createDirectories(Objects.requireNonNull(acknowledgements.getParent()));
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
        List<String> command = new ArrayList<>(List.of("service", "create", "--detach", "--no-resolve-image"));
        command.addAll(List.of("--name", service, "--env", "TASK={{.Task.ID}}", "--restart-delay", "1s"));
        command.addAll(List.of("--mount", mount + ",dst=/data"));
        command.addAll(List.of("--mount", "type=bind,src=" + acknowledgements.getParent() + ",dst=/acknowledged"));
        command.addAll(List.of(flags));
        command.addAll(List.of(IMAGE, "sh", "-c", SCRIPT));
        Shell.Result result = via.docker(command.toArray(String[]::new));
        result.expect();
        return result;
    }

    /** Returns the acknowledged rows as {@code NUMBER|TASK}, oldest first. */
    public List<String> acknowledged() {
        try {
            return Files.exists(acknowledgements) ? Files.readAllLines(acknowledgements) : List.of();
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }

    /** Waits until the service's current task has committed another row, and returns its host. */
    public LabHost awaitWrite(LabHost via) {
        int before = acknowledged().size();
        List<LabHost> found = new ArrayList<>();
        Await.until(
                service + " commits a row",
                LabSwarm.SOON,
                () -> {
                    List<String> rows = acknowledged();
                    return rows.size() > before && findHost(via, task(rows.getLast()), found);
                },
                () -> via.docker("service", "ps", "--no-trunc", service).out());
        return found.getFirst();
    }

    private boolean findHost(LabHost via, String task, List<LabHost> found) {
        List<String> tasks = via.docker(
                        "service",
                        "ps",
                        service,
                        "--no-trunc",
                        "-f",
                        "desired-state=running",
                        "--format",
                        "{{.ID}} {{.Node}} {{.CurrentState}}")
                .out()
                .lines()
                .toList();
        return found.addAll(lab.hosts().stream()
                .filter(host -> tasks.stream().anyMatch(line -> line.startsWith(task + " " + host.name() + " Running")))
                .toList());
    }

    private static String task(String row) {
        return row.substring(row.indexOf('|') + 1);
    }

    /**
     * Returns the rows of the database that the running task on a host uses, after an integrity check. It waits while a
     * backup has paused the task, or the task is being replaced.
     */
    public List<String> rows(LabHost host) {
        List<Shell.Result> attempts = new ArrayList<>();
        Await.until(
                "the database of " + service + " is read on " + host.name(),
                LabSwarm.SOON,
                () -> {
                    attempts.add(query(host));
                    return attempts.getLast().status() == 0;
                },
                () -> attempts.getLast().err());
        List<String> lines = attempts.getLast().lines();
        assertThat(lines).first().isEqualTo("ok");
        return lines.subList(1, lines.size());
    }

    private Shell.Result query(LabHost host) {
        String container = host.docker("ps", "-q", "-f", "label=com.docker.swarm.service.name=" + service)
                .expect();
        return host.docker(
                "exec",
                container,
                "sqlite3",
                "-cmd",
                ".timeout 5000",
                "/data/db",
                "pragma integrity_check; select * from rows");
    }

    /**
     * Waits for another row, then checks that the database has every acknowledged row and that no two tasks ever wrote
     * at the same time. Returns the host of the running task.
     */
    public LabHost assertNothingLost(LabHost via) {
        LabHost host = awaitWrite(via);
        List<String> acknowledged = acknowledged();
        assertThat(rows(host)).containsAll(acknowledged);
        List<String> turns = new ArrayList<>();
        for (String row : acknowledged) {
            if (turns.isEmpty() || !turns.getLast().equals(task(row))) {
                turns.add(task(row));
            }
        }
        assertThat(turns).as("the tasks in the order of their rows").doesNotHaveDuplicates();
        return host;
    }
}
