package io.skep.provision.recover;

import io.skep.apitypes.backup.AppRestoreReport;
import io.skep.apitypes.backup.BackupRoutes;
import io.skep.common.container.SavedApps;
import io.skep.common.label.StackLabels;
import io.skep.http.ApiClient;
import io.skep.http.ApiStatusException;
import io.skep.wire.ProjectBackup;
import java.io.IOException;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Comparator;
import java.util.HashSet;
import java.util.List;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.BlockingQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.FutureTask;
import java.util.concurrent.LinkedBlockingQueue;
import org.jspecify.annotations.Nullable;

/** Restores what the lost nodes had of some apps from their backups, on other nodes. */
final class ProjectRecovery {
    /** One app starts while the next ones are fetched. */
    private static final int AT_ONCE = 3;

    private final ApiClient api;
    private final RecoveryConsole console;
    private final ExistingData existing;
    private final @Nullable Instant at;
    private final Map<String, String> failures;
    private final Set<String> restored = new HashSet<>();
    /** What this run has put on the nodes. Apps may share it. */
    private final Set<String> ownData = new HashSet<>();

    private record Attempt(ProjectBackup app, FutureTask<AppRestoreReport> report) {
        boolean hasFoundData() {
            return report.state() == Future.State.SUCCESS
                    && !report.resultNow().outcome().existing().isEmpty();
        }
    }

    /** What to do with data that a node has already. */
    private enum Existing {
        REPORT,
        KEEP,
        REPLACE
    }

    /** @param failures receives why apps are not restored, by name */
    ProjectRecovery(
            ApiClient api,
            RecoveryConsole console,
            ExistingData existing,
            @Nullable Instant at,
            Map<String, String> failures) {
        this.api = api;
        this.console = console;
        this.existing = existing;
        this.at = at;
        this.failures = failures;
    }

    /**
     * Returns the names of the restored apps.
     *
     * @param targets the ID of each one's new node
     */
    Set<String> run(Map<ProjectBackup, String> targets) throws IOException, InterruptedException {
        List<ProjectBackup> left = new ArrayList<>(targets.keySet());
        left.sort(Comparator.comparingLong(ProjectBackup::getBytes));
        // One may need a container or a volume of another.
        for (int before = Integer.MAX_VALUE; !left.isEmpty() && left.size() < before; ) {
            before = left.size();
            ExecutorService threads =
                    Executors.newFixedThreadPool(AT_ONCE, Thread.ofVirtual().factory());
            try {
                BlockingQueue<Attempt> ended = new LinkedBlockingQueue<>();
                for (ProjectBackup app : left) {
                    Attempt attempt = new Attempt(app, new FutureTask<>(() -> send(app, targets, Existing.REPORT)));
                    threads.execute(() -> {
                        attempt.report().run();
                        ended.add(attempt);
                    });
                }
                List<Attempt> later = new ArrayList<>();
                for (int count = 0; count < before; count++) {
                    Attempt next = ended.take();
                    // What it has found on the node may be from an app that is still being restored.
                    if (next.hasFoundData()) {
                        later.add(next);
                    } else if (finish(next.app(), targets, next.report())) {
                        left.remove(next.app());
                    }
                }
                for (Attempt next : later) {
                    if (finish(next.app(), targets, next.report())) {
                        left.remove(next.app());
                    }
                }
            } finally {
                threads.shutdownNow();
            }
        }
        return restored;
    }

    private boolean finish(ProjectBackup app, Map<ProjectBackup, String> targets, Future<AppRestoreReport> first)
            throws IOException {
        String name = SavedApps.appName(app.getName());
        try {
            if (first.state() != Future.State.SUCCESS) {
                throw first.exceptionNow() instanceof IOException failure
                        ? failure
                        : new IOException(first.exceptionNow());
            }
            AppRestoreReport report = first.resultNow();
            if (!report.outcome().existing().isEmpty()) {
                List<String> places = report.outcome().existing().stream()
                        .filter(place -> !ownData.contains(place.replaceFirst("^volume ", "")))
                        .toList();
                report = send(
                        app,
                        targets,
                        places.isEmpty() || existing.keeps(StackLabels.PROJECT + app.getName(), report.node(), places)
                                ? Existing.KEEP
                                : Existing.REPLACE);
            }
            ownData.addAll(report.data());
            console.restored(title(app), report.snapshot(), report.time());
            // The plan has listed what the backup lacks.
            report.outcome().warnings().stream()
                    .filter(warning ->
                            app.getOmissionsList().stream().noneMatch(omission -> warning.endsWith(omission.getText())))
                    .forEach(console::warn);
            report.outcome().notes().forEach(note -> console.say("Note: " + note + "."));
            failures.remove(name);
            restored.add(app.getName());
            if (!report.outcome().silent().isEmpty()) {
                failures.put(name, String.join(", and ", report.outcome().silent()));
            }
            return true;
        } catch (ApiStatusException e) {
            failures.put(name, String.valueOf(e.getMessage()));
            return false;
        }
    }

    private static String title(ProjectBackup app) {
        if (SavedApps.isProject(app.getName())) {
            return "project " + app.getName();
        }
        return SavedApps.isStack(app.getName())
                ? "the files of " + SavedApps.appName(app.getName())
                : "the host's other volumes, containers and images";
    }

    private AppRestoreReport send(ProjectBackup app, Map<ProjectBackup, String> targets, Existing choice)
            throws IOException {
        return api.separate()
                .call(BackupRoutes.RESTORE_APP
                        .at()
                        .withBody(new AppRestoreReport.Request(
                                app.getNodeId() + "/" + app.getName(),
                                at == null ? "" : at.toString(),
                                targets.getOrDefault(app, ""),
                                "",
                                choice != Existing.REPLACE,
                                choice == Existing.REPORT,
                                false)));
    }
}
