package io.skep.cli.protect;

import static io.skep.cli.engine.JsonFields.printable;

import io.skep.apitypes.app.AppSummary;
import io.skep.apitypes.volume.VolumeDetails;
import io.skep.apitypes.volume.VolumeRoutes;
import io.skep.cli.app.NamedApp;
import io.skep.cli.command.CommandContext;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.json.JsonView;
import io.skep.dashboard.report.CommandPlan;
import java.io.IOException;
import java.util.ArrayList;
import java.util.Collections;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.function.ToIntFunction;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/**
 * {@code skep app move}: moves a project, or runs {@code skep volume move} until all data of a stack is on one node.
 */
@Command(
        name = "move",
        description = {
            "Move a project, or all data of a stack with the tasks that use it, to another node.",
            "Nothing is lost: the containers stop while the last changes are copied. A stack's services without data stay where they are."
                    + " If it is interrupted, repeat it."
        },
        footer = "skep app move shop --to elm",
        mixinStandardHelpOptions = true)
final class AppMoveCommand implements Callable<Integer> {
    private final CommandContext terminal;
    private final ToIntFunction<List<String>> skep;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(paramLabel = "NAME", description = NamedApp.HELP)
    private String name = "";

    @Option(names = "--to", required = true, paramLabel = "NODE", description = "Node to move the app to")
    private String node = "";

    @Option(
            names = {"-y", "--yes"},
            description = "Do not ask before a project that is not protected gets paths and privileges on that node")
    private boolean yes;

    @Option(names = "--dry-run", description = "Show the plan, and change nothing")
    private boolean dryRun;

    AppMoveCommand(CommandContext terminal, ToIntFunction<List<String>> skep) {
        this.terminal = terminal;
        this.skep = skep;
    }

    @Override
    public Integer call() throws IOException, InterruptedException {
        AppKey key = AppKey.find(daemon.api(), name);
        if (key.isProject() || !(NamedApp.find(daemon.api(), name) instanceof NamedApp.OfServices(AppSummary app))) {
            ProjectMove move = new ProjectMove(terminal, daemon, key, targetId(), node);
            if (dryRun) {
                move.preview();
            } else {
                move.run(yes);
            }
            return CommandLine.ExitCode.OK;
        }
        String targetId = targetId();
        List<VolumeDetails> data = data(app);
        if (data.isEmpty()) {
            throw new IOException(printable(name)
                    + " has no pinned data to move; to place its tasks, give its services a constraint");
        }
        if (dryRun) {
            terminal.present(
                    new CommandPlan.Move(
                            name,
                            node,
                            data.stream()
                                    .filter(volume -> !volume.ownerId().equals(targetId))
                                    .map(volume -> volume.hostPath().isEmpty() ? volume.name() : volume.hostPath())
                                    .toList(),
                            List.of()),
                    ProjectMove::lines);
            return CommandLine.ExitCode.OK;
        }
        for (VolumeDetails volume : data) {
            // An earlier move has taken the other volumes of its tasks along.
            if (data(app).stream()
                    .anyMatch(now ->
                            now.name().equals(volume.name()) && !now.ownerId().equals(targetId))) {
                List<String> arguments = new ArrayList<>(List.of("volume", "move", "--to", targetId));
                arguments.addAll(daemon.options());
                arguments.addAll(List.of("--", volume.name()));
                if (skep.applyAsInt(arguments) != CommandLine.ExitCode.OK) {
                    throw new IOException(
                            "not all data of " + printable(name)
                                    + " has moved; \"skep volume ls\" shows where it is. Fix the cause, and repeat this command");
                }
            }
        }
        terminal.out().println(printable("All pinned data of " + name + " is on node " + node + "."));
        return CommandLine.ExitCode.OK;
    }

    private String targetId() throws IOException {
        List<JsonView> found = daemon.api().list("/nodes").stream()
                .filter(each -> each.text("Status", "State").equals("ready")
                        && List.of(each.text("ID"), each.text("Description", "Hostname"))
                                .contains(node))
                .toList();
        if (found.size() != 1) {
            throw new IOException(
                    found.isEmpty()
                            ? "no ready node is named " + printable(node) + "; see: skep node ls"
                            : "several nodes are named " + printable(node) + "; give the ID of one");
        }
        return found.getFirst().text("ID");
    }

    private List<VolumeDetails> data(AppSummary app) throws IOException {
        return daemon.api().call(VolumeRoutes.LIST.at()).volumes().stream()
                .filter(volume -> volume.kind() == VolumeDetails.Kind.PINNED
                        && !volume.ownerId().isEmpty()
                        && !Collections.disjoint(volume.services(), app.services()))
                .toList();
    }
}
