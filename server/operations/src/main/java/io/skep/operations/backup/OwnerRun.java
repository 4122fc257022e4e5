package io.skep.operations.backup;

import io.skep.apitypes.backup.BackupRunReport;
import io.skep.backup.app.AppCoverage;
import io.skep.backup.app.NamedBackups;
import io.skep.backup.app.NodeApp;
import io.skep.backup.restic.ResticDirectories;
import io.skep.backup.run.BackupRun;
import io.skep.backup.run.BackupRunner;
import io.skep.backup.run.BackupStatus;
import io.skep.backup.run.RepositoryView;
import io.skep.control.model.CommandException;
import io.skep.operations.Requester;
import io.skep.store.ClusterState;
import java.time.Instant;
import java.util.ArrayList;
import java.util.Iterator;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Set;
import java.util.concurrent.Callable;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;

/** A backup that the owner has asked for. It goes to all its repositories at the same time. */
public record OwnerRun(ResticDirectories directories, Instant now) {
    /**
     * Backs up now.
     *
     * @param names the apps and volumes to save; none for everything
     */
    public BackupRunReport run(List<RepositoryView> repositories, List<String> names) throws InterruptedException {
        if (repositories.size() == 1) {
            return run(repositories.getFirst(), names);
        }
        ScopedValue.Carrier request = ScopedValue.where(Requester.CURRENT, Requester.current());
        List<BackupRunReport.Step> steps = new ArrayList<>();
        Set<String> warnings = new LinkedHashSet<>();
        try (ExecutorService threads = Executors.newVirtualThreadPerTaskExecutor()) {
            List<Callable<BackupRunReport>> runs = repositories.stream()
                    .<Callable<BackupRunReport>>map(each -> () -> request.call(() -> run(each, names)))
                    .toList();
            Iterator<RepositoryView> ofRun = repositories.iterator();
            for (Future<BackupRunReport> run : threads.invokeAll(runs)) {
                RepositoryView repository = ofRun.next();
                if (run.state() == Future.State.SUCCESS) {
                    steps.addAll(run.resultNow().steps());
                    warnings.addAll(run.resultNow().warnings());
                } else if (run.exceptionNow() instanceof CommandException refusal) {
                    steps.add(new BackupRunReport.Step("repository " + repository.name(), "", refusal.text()));
                } else {
                    throw new IllegalStateException(run.exceptionNow());
                }
            }
        }
        return new BackupRunReport(steps, List.copyOf(warnings));
    }

    private BackupRunReport run(RepositoryView cluster, List<String> names) throws InterruptedException {
        ClusterState state = cluster.read();
        List<BackupStatus.Step> steps = new BackupStatus(state, now)
                .steps().stream()
                        .filter(step -> !step.kind().equals(BackupStatus.CHECK))
                        .toList();
        BackupRun run = new BackupRun(cluster, directories);
        List<BackupRunner.Result> results = new ArrayList<>();
        if (names.isEmpty()) {
            results.addAll(
                    run.withApps(NodeApp.known(state)).run(BackupStatus.volumes(steps), BackupStatus.kinds(steps)));
            AppCoverage.unsaved(cluster.localState())
                    .forEach((step, error) -> results.add(new BackupRunner.Result(step, "", error)));
        } else {
            NamedBackups named = NamedBackups.of(state, names);
            results.addAll(run.withApps(named.apps())
                    .run(named.volumes(), named.needsState() ? BackupStatus.kinds(steps) : List.of()));
        }
        return new BackupRunReport(
                results.stream()
                        .map(result -> new BackupRunReport.Step(
                                RepositoryView.about(state, result.step()), result.snapshot(), result.error()))
                        .toList(),
                run.warnings());
    }
}
