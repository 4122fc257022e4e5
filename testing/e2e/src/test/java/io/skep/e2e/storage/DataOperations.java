package io.skep.e2e.storage;

import io.skep.control.data.activity.ActivityKind;
import io.skep.control.data.activity.ConflictTable;
import io.skep.e2e.lab.Await;
import io.skep.e2e.lab.LabHost;
import io.skep.e2e.lab.LabSwarm;
import io.skep.e2e.lab.Shell;
import io.skep.e2e.storage.OwnerSteps.Steps;
import java.util.ArrayList;
import java.util.EnumSet;
import java.util.List;
import java.util.Optional;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.function.Consumer;
import java.util.function.Supplier;

/**
 * The owner's command for each row of the {@link ConflictTable}, on the database's volume. It runs in the background,
 * and the round's next action begins once {@code skep status} shows it.
 */
final class DataOperations {
    private static final String DATABASE = LedgerOwner.STACK + "_database";

    /** After these, the volume or the service is no longer the one that a waiting command named. */
    private static final Set<ActivityKind> TAKE_DATA_AWAY = EnumSet.of(ActivityKind.RENAME, ActivityKind.REMOVAL);

    private static final Set<ActivityKind> CHANGE_SERVICES =
            EnumSet.of(ActivityKind.DEPLOYMENT, ActivityKind.SAFE_UPDATE, ActivityKind.REMOVAL);

    private final LedgerCluster cluster;
    private final LedgerOwner owner;
    private final LedgerClient client;
    private final OwnerChecks checks;
    private final List<Started> started = new ArrayList<>();
    private int names;

    private record Started(ActivityKind kind, CompletableFuture<Shell.Result> result) {}

    DataOperations(LedgerCluster cluster, LedgerOwner owner, LedgerClient client, OwnerChecks checks) {
        this.cluster = cluster;
        this.owner = owner;
        this.client = client;
        this.checks = checks;
    }

    /** Makes the backup or the copy that an operation needs, while the cluster is still healthy. */
    Steps prepare(ActivityKind kind, LabHost databaseHost) {
        String volume = LedgerOwner.STACK + "_" + owner.volume();
        String directory = cluster.lab().state().resolve("export" + ++names).toString();
        return switch (kind) {
            case MOVE -> new Steps(start(kind, "volume", "move", volume, "--to", otherThan(databaseHost)));
            case RENAME -> {
                String other = "aside" + names;
                yield new Steps(
                        start(kind, "volume", "rename", volume, other), Optional.of(() -> renameBack(other, volume)));
            }
            case BACKUP -> new Steps(start(kind, "backup", "run", volume));
            case RESTORE -> {
                checks.expectOtherData(client.acknowledged());
                owner.backUp(volume);
                yield new Steps(start(kind, "volume", "restore", volume));
            }
            case FILE_RESTORE -> {
                owner.backUp(volume);
                yield new Steps(start(kind, "volume", "restore", volume, "--path=pg_ident.conf"));
            }
            case IMPORT -> {
                owner.skep("stop", DATABASE).expect();
                checks.expectOtherData(client.acknowledged());
                owner.skep("volume", "export", volume, directory).expect();
                yield new Steps(start(kind, "volume", "import", volume, directory), Optional.of(this::startDatabase));
            }
            case EXPORT -> new Steps(start(kind, "volume", "export", volume, directory));
            case CONVERSION ->
                new Steps(
                        start(kind, "volume", "replicate", volume),
                        () -> owner.skep("volume", "replicate", "--undo", volume));
            case SAFE_UPDATE -> new Steps(start(kind, () -> owner.deployNewVersion("--safe")));
            case DEPLOYMENT -> new Steps(start(kind, owner::deployNewVersion));
            case RUN -> {
                // A database has one writer at a time.
                owner.skep("stop", DATABASE).expect();
                yield new Steps(
                        start(kind, "run", "--interactive=false", "--entrypoint=sleep", DATABASE, "8"),
                        Optional.of(this::startDatabase));
            }
            case REMOVAL -> {
                checks.expectOtherData(Set.of());
                yield new Steps(
                        start(kind, "stack", "rm", "--timeout=30s", "--volumes", "--yes", LedgerOwner.STACK),
                        Optional.of(owner::deployWithSkep));
            }
        };
    }

    Shell.Result startDatabase() {
        return owner.skep("start", "--detach", DATABASE);
    }

    /** A single manager is drained, so the first host is never chosen. */
    private String otherThan(LabHost host) {
        return cluster.lab().host(host.equals(cluster.lab().host(2)) ? 3 : 2).name();
    }

    private Shell.Result renameBack(String other, String volume) {
        Shell.Result listed = owner.skep("volume", "ls");
        return listed.out().lines().anyMatch(line -> line.startsWith(other + " "))
                ? owner.skep("volume", "rename", other, volume)
                : listed;
    }

    private Runnable start(ActivityKind kind, String... arguments) {
        return start(kind, () -> owner.skep(arguments));
    }

    private Runnable start(ActivityKind kind, Supplier<Shell.Result> command) {
        return () -> {
            if (started.stream().anyMatch(earlier -> !earlier.result().isDone())) {
                DataCampaign.log("  overlap: " + kind.noun() + " during "
                        + started.getFirst().kind().noun());
            }
            CompletableFuture<Shell.Result> result = CompletableFuture.supplyAsync(command, Thread.ofPlatform()::start);
            started.add(new Started(kind, result));
            Await.until(
                    "the " + kind.noun() + " begins",
                    Shell.COMMAND_TIMEOUT.plus(LabSwarm.SOON),
                    () -> result.isDone() || owner.hasActivity(),
                    () -> "skep status shows no activity");
        };
    }

    boolean hasStarted() {
        return !started.isEmpty();
    }

    /**
     * Waits for the round's commands. Each must end. In a round without other actions, the first must succeed, and so
     * must the second unless the table refuses it.
     */
    void awaitEnd(boolean undisturbed, Consumer<String> violations) {
        for (Started each : started) {
            Shell.Result result = each.result().join();
            if (result.status() == LedgerOwner.TIMED_OUT) {
                violations.accept("the " + each.kind().noun() + " did not end");
            } else if (result.status() != 0 && undisturbed && !mayFail(each)) {
                violations.accept("the " + each.kind().noun() + " failed: " + result.err());
            }
        }
        started.clear();
    }

    private boolean mayFail(Started operation) {
        Started first = started.getFirst();
        ActivityKind kind = operation.kind();
        if (kind == ActivityKind.CONVERSION) {
            // These hosts have no DRBD. The failing conversion must still not disturb the other operation.
            return true;
        } else if (operation.equals(first)) {
            // The owner's next change to the stack supersedes a plain deployment.
            return kind == ActivityKind.DEPLOYMENT
                    && started.size() > 1
                    && CHANGE_SERVICES.contains(started.getLast().kind());
        }
        boolean secondWriter = kind == ActivityKind.RUN && first.kind() == ActivityKind.RUN;
        return secondWriter
                || TAKE_DATA_AWAY.contains(first.kind())
                || ConflictTable.decide(kind, first.kind()) == ConflictTable.Decision.REFUSED;
    }
}
