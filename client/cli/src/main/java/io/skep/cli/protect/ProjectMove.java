package io.skep.cli.protect;

import io.skep.apitypes.app.ProjectSummary;
import io.skep.apitypes.volume.MoveDetails;
import io.skep.apitypes.volume.ProtectionDetails;
import io.skep.apitypes.volume.ProtectionRequest;
import io.skep.apitypes.volume.StackProtectionRoutes;
import io.skep.apitypes.volume.VolumeMoveRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.Confirmation;
import io.skep.cli.engine.DaemonClient;
import io.skep.cli.engine.JsonFields;
import io.skep.cli.volume.MoveFollower;
import io.skep.cli.volume.PeriodicProgress;
import io.skep.common.container.ProjectMember;
import io.skep.common.label.StackLabels;
import io.skep.dashboard.report.CommandPlan;
import io.skep.http.ApiClient;
import io.skep.http.ApiStatusException;
import java.io.IOException;
import java.util.List;
import java.util.stream.Collectors;
import java.util.stream.Stream;

/** Moves a project through its periodic copy. One that is not protected gets a protection for the time of the move. */
final class ProjectMove {
    private final CommandContext terminal;
    private final DaemonClient daemon;
    private final ApiClient api;
    private final AppKey app;
    private final String name;
    private final String targetId;
    private final String targetName;

    ProjectMove(CommandContext terminal, DaemonClient daemon, AppKey app, String targetId, String targetName) {
        this.targetId = targetId;
        this.targetName = targetName;
        this.terminal = terminal;
        this.daemon = daemon;
        this.api = daemon.api();
        this.app = app;
        this.name = StackLabels.appName(app.key());
    }

    void preview() throws IOException {
        ProtectionDetails before = api.call(StackProtectionRoutes.INSPECT.at(app.key()));
        ProjectSummary project = app.project();
        if (project != null && project.nodeId().equals(targetId)) {
            throw new IOException(
                    JsonFields.printable("project " + name + " is on node " + project.node() + " already"));
        }
        present(before.enabled() ? before : plan());
    }

    private void present(ProtectionDetails plan) {
        terminal.present(
                new CommandPlan.Move(
                        name,
                        targetName,
                        plan.data().stream().map(ProtectionDetails.Data::source).toList(),
                        plan.grants()),
                ProjectMove::lines);
    }

    static List<String> lines(CommandPlan.Move plan) {
        return Stream.of(
                        Stream.of("To node        " + plan.node()),
                        plan.data().stream().map(data -> "Moves          " + data),
                        plan.grants().stream().map(grant -> "Allowed there  " + grant))
                .flatMap(lines -> lines)
                .map(JsonFields::printable)
                .toList();
    }

    void run(boolean confirmed) throws IOException, InterruptedException {
        ProtectionDetails before = api.call(StackProtectionRoutes.INSPECT.at(app.key()));
        ProjectSummary project = app.project();
        if (project != null && project.nodeId().equals(targetId)) {
            say("Project " + name + " is on node " + project.node() + ".");
            return;
        }
        ProtectionDetails protection = before.enabled() ? before : protect(confirmed);
        MoveDetails ended;
        try {
            ended = move();
        } catch (ApiStatusException e) {
            endProtection(before);
            throw e;
        }
        if (ended.phase() != MoveDetails.Phase.COMPLETED) {
            endProtection(before);
            throw new IOException(JsonFields.printable(
                    "project " + name + " stays on node " + ended.from() + ": " + ended.message()));
        }
        ProtectedApp.awaitProject(terminal, api, name, targetId);
        say("Project " + name + " is on node " + ended.to() + " now.");
        if (before.enabled()) {
            new PeriodicProgress(terminal, () -> api).printKept(ended.volumes());
        } else {
            say("Node " + ended.from() + " keeps its files, which Skep does not delete"
                    + protection.data().stream()
                            .filter(data -> !data.recipe())
                            .map(ProtectionDetails.Data::source)
                            .collect(Collectors.collectingAndThen(
                                    Collectors.joining(", "),
                                    list -> list.isEmpty() ? "." : ", and the old data in " + list + ".")));
        }
    }

    private ProtectionDetails plan() throws IOException {
        ProtectionDetails plan = enable(List.of(), true);
        if (!plan.obstacles().isEmpty()) {
            throw new IOException(
                    JsonFields.printable("cannot move project " + name + ": " + String.join("; ", plan.obstacles())));
        }
        return plan;
    }

    private ProtectionDetails protect(boolean confirmed) throws IOException {
        ProtectionDetails plan = plan();
        present(plan);
        say(
                "Its HTTPS names and backups go on only if the projects of that node are approved; see: skep app policy --help");
        if (!confirmed) {
            Confirmation.require(terminal, "nothing has changed");
        }
        return enable(plan.grants(), false);
    }

    private ProtectionDetails enable(List<String> approved, boolean dryRun) throws IOException {
        ProjectSummary project = app.project();
        return api.call(StackProtectionRoutes.ENABLE
                .at(app.key())
                .withQuery(new ProtectionRequest.Query(dryRun))
                .withBody(new ProtectionRequest(
                        null,
                        null,
                        targetId,
                        null,
                        null,
                        "unattended",
                        project == null ? null : new ProtectionRequest.Project(project.nodeId(), approved, true),
                        false)));
    }

    private MoveDetails move() throws IOException, InterruptedException {
        String record = ProjectMember.recipeName(name);
        MoveDetails started =
                api.call(VolumeMoveRoutes.START.at(record).withBody(new MoveDetails.Request(targetId, null)));
        say("Moving project " + name + " from " + started.from() + " to " + started.to() + ".");
        started.warnings().forEach(warning -> terminal.warn(JsonFields.printable(warning)));
        return MoveFollower.follow(terminal, daemon, record, started);
    }

    private void endProtection(ProtectionDetails before) throws IOException {
        if (!before.enabled()) {
            var _ = api.call(StackProtectionRoutes.DISABLE.at(app.key()));
        }
    }

    private void say(String line) {
        terminal.out().println(JsonFields.printable(line));
    }
}
