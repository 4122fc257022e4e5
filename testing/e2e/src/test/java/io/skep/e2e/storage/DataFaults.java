package io.skep.e2e.storage;

import io.skep.common.volume.OldDataAdvice;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import java.util.List;
import java.util.Set;
import java.util.function.Consumer;
import java.util.random.RandomGenerator;
import java.util.stream.Stream;

/** The faults of {@link DataCampaign}, and the operator's commands that run beside them. */
final class DataFaults {
    /** In the order of injection: those that need running processes come first. */
    enum Kind {
        FULL_DISK,
        CLOCK_JUMP,
        PARTITION,
        DEAD_CONTAINERD,
        HUNG_CONTAINERD,
        EMPTY_STATE_FILE,
        DAMAGED_STATE_FILE,
        POWER_LOSS,
        VOLUME_MOVE,
        VOLUME_RESTORE,
        STATE_RESTORE
    }

    private static final List<String> STATE_FILES =
            List.of("swarm/state.json", "volumes/" + LedgerCluster.VOLUME + "/volume.pb");
    private static final List<String> CLOCK_OFFSETS = List.of("+400d", "-400d", "+2h", "-2h");

    private final LedgerCluster cluster;
    private final LedgerClient client;
    private final RandomGenerator random;
    private final Consumer<String> log;

    DataFaults(LedgerCluster cluster, LedgerClient client, RandomGenerator random, Consumer<String> log) {
        this.cluster = cluster;
        this.client = client;
        this.random = random;
        this.log = log;
    }

    /** A fault that has been chosen. Commands may fail because of the other fault; that is no finding. */
    record Fault(Runnable inject, Runnable repair) {}

    /** Makes the backup that a restore needs, while the cluster is still healthy. */
    Fault prepare(Kind kind, LabHost host) {
        return switch (kind) {
            case FULL_DISK ->
                new Fault(
                        () -> inData(
                                host,
                                "fallocate -l $(df -B1 --output=avail . | tail -n 1) ballast; cat /dev/zero >>ballast"),
                        () -> {
                            powerOn(host);
                            inData(host, "rm -f ballast");
                        });
            case CLOCK_JUMP -> {
                String offset = pick(CLOCK_OFFSETS);
                log.accept("  offset " + offset);
                yield new Fault(() -> cluster.setClock(host, offset), () -> cluster.setClock(host, "+0"));
            }
            case PARTITION -> new Fault(host::disconnect, host::reconnect);
            case DEAD_CONTAINERD -> new Fault(() -> signalContainerd(host, "KILL"), () -> {});
            case HUNG_CONTAINERD ->
                new Fault(() -> signalContainerd(host, "STOP"), () -> signalContainerd(host, "CONT"));
            case EMPTY_STATE_FILE -> stateFile(host, "");
            case DAMAGED_STATE_FILE -> stateFile(host, "damaged");
            case POWER_LOSS -> new Fault(() -> cluster.lab().losePower(List.of(host)), () -> {});
            case VOLUME_MOVE -> {
                LabHost target = moveTarget();
                yield new Fault(() -> move(target, "--detach"), () -> {});
            }
            case VOLUME_RESTORE -> volumeRestore();
            case STATE_RESTORE -> stateRestore();
        };
    }

    /** Starts the daemons that are not running, as systemd would. */
    void startDaemons() {
        for (LabHost host : cluster.lab().hosts()) {
            powerOn(host);
            if (!host.isRunning()) {
                host.restartWithoutWaiting();
            }
        }
    }

    private static void powerOn(LabHost host) {
        if (host.exec("true").status() != 0) {
            host.powerOn();
        }
    }

    /** The host boots with the file replaced. If Skep does not repair it, the operator puts a copy back. */
    private Fault stateFile(LabHost host, String content) {
        String file = pick(STATE_FILES);
        String copy = host.directory() + "/saved-" + content;
        log.accept("  file " + file);
        return new Fault(
                () -> {
                    cluster.lab().losePower(List.of(host));
                    host.powerOn();
                    inData(
                            host,
                            "rm -f %2$s; cp %1$s %2$s && printf '%3$s' >%1$s && sync".formatted(file, copy, content));
                    host.restartWithoutWaiting();
                },
                () -> {
                    powerOn(host);
                    String unrepaired =
                            "[ -e %1$s -a -s %2$s ] && [ \"$(cat %1$s)\" = '%3$s' ]".formatted(file, copy, content);
                    if (inData(host, unrepaired).status() == 0) {
                        log.accept("  putting " + file + " back");
                        host.kill();
                        inData(host, "cp " + copy + " " + file);
                    }
                });
    }

    private Fault volumeRestore() {
        Set<Long> backedUp = client.acknowledged();
        cluster.managers()
                .getFirst()
                .skep("backup", "run", LedgerCluster.VOLUME)
                .expect();
        // A restore that fails for the client may still take effect later, so the choice holds until all is repaired.
        return new Fault(() -> operate("volume", "restore", LedgerCluster.VOLUME), () -> client.giveUpAllBut(backedUp));
    }

    /** Restores a state in which the volume still has its former owner. No row may be lost by that. */
    private Fault stateRestore() {
        LabHost manager = cluster.managers().getFirst();
        String file = cluster.lab().state() + "/state-" + random.nextInt(Integer.MAX_VALUE) + ".age";
        String passphrase = "--passphrase-file=" + cluster.password();
        manager.skep("backup", "create", file, passphrase).expect();
        move(moveTarget());
        return new Fault(() -> manager.docker("swarm", "leave", "--force"), () -> {
            startDaemons();
            Await.until(
                    "the manager leaves the swarm",
                    LabSwarm.SOON,
                    () -> manager.docker("swarm", "leave", "--force").err().contains("not part of a swarm"),
                    manager::diagnostics);
            // Other faults may keep the app from answering.
            Shell.Result recovery = manager.skep(
                    "recover",
                    "--yes",
                    "--timeout=1s",
                    "--backup-file=" + file,
                    passphrase,
                    "--advertise-addr",
                    manager.address());
            if (!recovery.out().contains("is now the only manager")) {
                throw new AssertionError(
                        "skep recover has not restored the cluster: " + recovery.out() + recovery.err());
            }
            manager.docker("node", "update", "--availability=drain", "self");
            for (String lost : manager.docker("node", "ls", "--format={{.ID}} {{.Hostname}} {{.Status}}")
                    .lines()) {
                if (lost.endsWith(" " + manager.name() + " Down")) {
                    manager.docker("node", "rm", lost.substring(0, lost.indexOf(' ')))
                            .expect();
                }
            }
        });
    }

    /** Needs a healthy cluster. */
    private LabHost moveTarget() {
        List<LabHost> hosts = cluster.lab().hosts();
        LabHost owner = cluster.databaseHost().orElse(hosts.getFirst());
        return pick(hosts.stream()
                .filter(host -> !host.equals(owner) && !cluster.managers().equals(List.of(host)))
                .toList());
    }

    private void move(LabHost target, String... flags) {
        String[] move = Stream.concat(
                        Stream.of("volume", "move", LedgerCluster.VOLUME, "--to", target.name()), Stream.of(flags))
                .toArray(String[]::new);
        // A restore leaves copies that block later moves. Deleting one must lose no row.
        if (operate(move).contains(OldDataAdvice.DISPOSAL)) {
            var _ = operate("volume", "rm", LedgerCluster.VOLUME, "--node", target.name());
            var _ = operate(move);
        }
    }

    /** Runs a command on any manager, and returns its error or "done". */
    private String operate(String... command) {
        String outcome;
        try {
            Shell.Result result = pick(cluster.managers()).skep(command);
            outcome = result.status() == 0 ? "done" : result.err().strip();
        } catch (AssertionError timeout) {
            outcome = "interrupted after " + Shell.COMMAND_TIMEOUT.toSeconds() + " s";
        }
        log.accept("  skep " + String.join(" ", command) + ": " + outcome);
        return outcome;
    }

    private static void signalContainerd(LabHost host, String signal) {
        host.exec("sh", "-c", "kill -" + signal + " $(cat /run/skep/containerd/containerd.pid)");
    }

    private static Shell.Result inData(LabHost host, String script) {
        return host.exec("sh", "-c", "cd " + host.directory() + "/data || exit; " + script);
    }

    private <T> T pick(List<T> choices) {
        return choices.get(random.nextInt(choices.size()));
    }
}
