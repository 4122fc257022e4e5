package io.skep.e2e.storage;

import io.skep.e2e.lab.Lab;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.time.Duration;
import java.util.List;
import java.util.Map;
import java.util.Optional;

/** Three hosts with their own disks and clocks, which have the images of {@code apps/ledger}. */
final class LedgerCluster {
    static final String VOLUME = "ledger_data";

    private static final Path HOME = Path.of(System.getProperty("skep.home"));
    private static final Path APPS = HOME.resolve("testing/e2e/src/test/data/apps");
    static final Path APPLICATION = APPS.resolve("ledger");
    private static final Duration SETUP_TIMEOUT = Duration.ofMinutes(10);

    private final Lab lab;
    private final LabSwarm swarm;

    private LedgerCluster(Lab lab) {
        this.lab = lab;
        this.swarm = new LabSwarm(lab);
    }

    /** Forms the cluster. A single manager runs no tasks, so that it can be lost and restored without its data. */
    static LedgerCluster form(Lab lab, int managers) {
        LedgerCluster cluster = new LedgerCluster(lab);
        for (int i = 1; i <= 3; i++) {
            LabHost host = lab.add(i, "--disk", "2g");
            cluster.setClock(host, "+0");
            host.startWithContainers(List.of(
                    "env",
                    "LD_PRELOAD=/usr/$LIB/faketime/libfaketimeMT.so.1",
                    "FAKETIME_TIMESTAMP_FILE=" + clockFile(host),
                    "FAKETIME_CACHE_DURATION=1",
                    "FAKETIME_DONT_FAKE_MONOTONIC=1",
                    "FAKETIME_FORCE_MONOTONIC_FIX=0",
                    "NO_FAKE_STAT=1"));
            if (i == 1) {
                cluster.swarm.init(host, "--availability", managers == 1 ? "drain" : "active");
                host.acceptMissingSafeguards();
            } else {
                cluster.swarm.join(host, i <= managers ? "manager" : "worker");
            }
        }
        cluster.loadImages();
        return cluster;
    }

    private void loadImages() {
        for (String image : List.of("postgres", "python")) {
            String archive = lab.state().resolve(image + ".tar").toString();
            Shell.run(SETUP_TIMEOUT, Map.of(), List.of(APPS + "/make-image", image, archive))
                    .expect();
            lab.hosts().parallelStream().forEach(host -> {
                String loaded =
                        host.docker(SETUP_TIMEOUT, "load", "-q", "-i", archive).expect();
                host.docker("tag", loaded.substring(loaded.indexOf("sha256:")), image + ":1")
                        .expect();
            });
        }
    }

    /** Deploys the application with a pinned volume, and gives the cluster a backup repository. */
    void deployWithBackups() {
        LabHost first = lab.host(1);
        first.skep("stack", "deploy", "--resolve-image=never", "-c", APPLICATION + "/compose.yaml", "ledger")
                .expect();
        configureBackups();
        // A state backup lacks the shipped files, so a restore loads them from the repository.
        first.skep("backup", "run").expect();
    }

    void configureBackups() {
        write(password(), "correct horse battery");
        lab.host(1)
                .skep(
                        "backup",
                        "configure",
                        "--repository=" + lab.state() + "/repository",
                        "--password-file=" + password(),
                        "--every=0")
                .expect();
    }

    Lab lab() {
        return lab;
    }

    List<LabHost> managers() {
        return swarm.managers();
    }

    /** Copies the daemons' logs into a directory. */
    void saveLogs(Path directory) throws IOException {
        for (LabHost host : lab.hosts()) {
            Files.copy(host.log(), directory.resolve(host.name() + ".log"), StandardCopyOption.REPLACE_EXISTING);
        }
    }

    /** Returns the first line of each finding of {@code skep status}. */
    static List<String> findings(Shell.Result status) {
        return status.out()
                .lines()
                .filter(line -> line.startsWith("CRITICAL") || line.startsWith("WARNING"))
                .toList();
    }

    /** Returns the notices that explain an outage for a move, a restore or a restart. */
    static List<String> plannedStops(Shell.Result status) {
        return status.out()
                .lines()
                .filter(line -> line.endsWith("[service_interrupted]"))
                .toList();
    }

    /** Three failures count as a crash loop for ten minutes, although all tasks run again. */
    static boolean isAboutPastFailures(String finding) {
        return finding.endsWith("[service_crash_loop]");
    }

    Path password() {
        return lab.state().resolve("password");
    }

    /** Returns the host of the running database, if a manager knows one. */
    Optional<LabHost> databaseHost() {
        List<String> tasks = swarm.runningTasks(lab.host(1), "ledger_database");
        return lab.hosts().stream()
                .filter(host -> tasks.contains("ledger_database.1 " + host.name()))
                .findFirst();
    }

    /** Sets the clock of a host's daemon to an offset such as {@code +400d}. Its containers keep the real time. */
    void setClock(LabHost host, String offset) {
        write(clockFile(host), offset);
    }

    private static Path clockFile(LabHost host) {
        return host.directory().resolve("clock");
    }

    private static void write(Path file, String line) {
        try {
            Path temporary = Files.writeString(Path.of(file + ".new"), line + "\n");
            Files.move(temporary, file, StandardCopyOption.ATOMIC_MOVE);
        } catch (IOException e) {
            throw new UncheckedIOException(e);
        }
    }
}
