package io.skep.cli.app;

import io.skep.apitypes.app.AppRoutes;
import io.skep.apitypes.app.AppSummary;
import io.skep.apitypes.backup.ForgottenApp;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.Confirmation;
import io.skep.cli.engine.DaemonClient;
import io.skep.common.text.ControlCharacters;
import io.skep.dashboard.report.CommandPlan;
import io.skep.dashboard.report.DataLoss;
import io.skep.dashboard.report.MayLoseData;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Optional;
import java.util.concurrent.Callable;
import java.util.function.ToIntFunction;
import java.util.stream.Stream;
import picocli.CommandLine;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;
import picocli.CommandLine.Parameters;

/** {@code skep app forget}. */
@Command(
        name = "forget",
        description = {
            "Delete an app for good, with its volumes, old data, restore points and backups.",
            "It prints a plan and asks first. What another app uses stays, and so do the app's directories on the host."
        },
        footer = "skep app forget photos",
        mixinStandardHelpOptions = true)
final class AppForgetCommand implements Callable<Integer>, MayLoseData {
    private final CommandContext terminal;
    private final ToIntFunction<List<String>> skep;

    @Mixin
    private DaemonClient daemon = new DaemonClient();

    @Parameters(paramLabel = "APP", description = NamedApp.HELP)
    private String name = "";

    @Option(names = "--dry-run", description = "Show the plan, and change nothing")
    private boolean dryRun;

    @Option(
            names = {"-y", "--yes"},
            description = "Do not ask")
    private boolean confirmed;

    AppForgetCommand(CommandContext terminal, ToIntFunction<List<String>> skep) {
        this.terminal = terminal;
        this.skep = skep;
    }

    @Override
    public List<DataLoss> losses() {
        return List.of(DataLoss.of(DataLoss.Kind.DELETED, name));
    }

    @Override
    public Integer call() throws IOException {
        Optional<AppSummary> stack = NamedApp.stack(daemon.api(), name);
        if (stack.isPresent() && !stack.get().stack()) {
            throw new IOException(name + " is a single service; use skep service rm, and then skep volume rm");
        }
        ForgottenApp plan = send(new ForgottenApp.Request(name, false, true));
        terminal.present(new CommandPlan.Forget(plan), AppForgetCommand::lines);
        if (dryRun) {
            return CommandLine.ExitCode.OK;
        } else if (!confirmed) {
            Confirmation.require(terminal, "nothing was deleted");
        }
        int code = stack.isPresent() ? removeStack() : CommandLine.ExitCode.OK;
        if (code == CommandLine.ExitCode.OK) {
            // The records of its volumes say which backups are its own, so they go last.
            var _ = send(new ForgottenApp.Request(name, plan.stack(), false));
            code = plan.stack() ? removeStack("--volumes", "--yes") : code;
        }
        if (code == CommandLine.ExitCode.OK) {
            terminal.out().println("Forgot " + name + ".");
        }
        return code;
    }

    private int removeStack(String... options) {
        return skep.applyAsInt(
                Stream.of(List.of("stack", "rm"), daemon.options(), List.of(options), List.of("--", name))
                        .flatMap(List::stream)
                        .toList());
    }

    private ForgottenApp send(ForgottenApp.Request request) throws IOException {
        return daemon.api().call(AppRoutes.FORGET.at().withBody(request));
    }

    private static List<String> lines(CommandPlan.Forget plan) {
        List<String> lines =
                new ArrayList<>(List.of("This deletes " + plan.app().app() + " for good:"));
        plan.app().deleted().forEach(each -> lines.add("  " + each));
        plan.app().kept().forEach(each -> lines.add("Stays: " + each));
        return lines.stream().map(ControlCharacters::escape).toList();
    }
}
