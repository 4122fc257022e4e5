package io.skep.cli.container;

import io.skep.apitypes.service.OneOffReport;
import io.skep.apitypes.service.OneOffRequest;
import io.skep.apitypes.service.ServiceRoutes;
import io.skep.cli.command.CommandContext;
import io.skep.cli.command.LocalTerminal;
import io.skep.cli.engine.JsonFields;
import io.skep.cli.service.ServiceTarget;
import io.skep.common.json.JsonView;
import io.skep.common.label.SkepLabel;
import io.skep.common.volume.MountLabels;
import io.skep.compose.deploy.RunSpec;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.file.CommandWords;
import io.skep.dashboard.UserErrorText;
import io.skep.http.ApiClient;
import io.skep.http.ApiRequest;
import java.io.IOException;
import java.util.ArrayList;
import java.util.List;
import java.util.Map;
import java.util.Objects;
import java.util.OptionalInt;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.TimeUnit;
import java.util.function.Consumer;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Model.CommandSpec;
import picocli.CommandLine.Option;
import picocli.CommandLine.ParameterException;
import picocli.CommandLine.Spec;

/** The options of {@code skep run} and {@code skep compose run}, and the one-off task that they describe. */
public final class RunOptions {

    private static final long LAST_OUTPUT_SECONDS = 1;

    @Mixin
    private ProcessOptions process = new ProcessOptions();

    @Option(names = "--entrypoint", paramLabel = "COMMAND", description = "Entrypoint to use instead of the service's")
    private @Nullable String entrypoint;

    @Option(
            names = {"-v", "--volume"},
            paramLabel = "SOURCE:TARGET",
            description = "Volume or host path to mount too; add :ro for read-only")
    private List<String> volumes = new ArrayList<>();

    @Spec(Spec.Target.MIXEE)
    private CommandSpec spec = CommandSpec.create();

    private List<String> entrypointWords = List.of();
    private boolean needsThisNode;

    boolean hasMounts() {
        return !volumes.isEmpty();
    }

    /** Adds variables that {@code --env} and earlier calls override. */
    public void addVariables(Map<String, String> variables) {
        process.addDefaults(variables);
    }

    /** Checks the options. Call it first, before anything changes. */
    public AddedMounts prepare(CommandContext context, StackApi api) throws IOException {
        entrypointWords = splitEntrypoint();
        AddedMounts mounts = new AddedMounts(context, api, volumes);
        needsThisNode = mounts.needsThisNode();
        return mounts;
    }

    /**
     * Runs a command, and returns its exit code.
     *
     * @param variant null for the deployed spec
     */
    public int run(
            CommandContext context,
            ApiClient api,
            ServiceTarget target,
            OneOffRequest.@Nullable Variant variant,
            List<String> command)
            throws IOException, InterruptedException {
        boolean detach = variant != null && variant.detach();
        LocalTerminal terminal = detach ? null : process.terminal();
        OneOffRequest request = process.oneOffRequest(
                entrypointWords,
                command,
                Objects.requireNonNullElse(target.task(), JsonView.EMPTY).text("ID"),
                variant,
                terminal != null,
                context.environment());
        Consumer<String> notices = message -> context.err().println("skep: " + message);
        try (OneOffConnection task = new OneOffConnection(
                UpgradedConnection.open(
                        api, ApiRequest.of(ServiceRoutes.RUN.at(target.name()).withBody(request))),
                notices)) {
            ProcessSession.await(CompletableFuture.anyOf(task.prepared, task.ended));
            if (task.ended.isDone()) {
                return exitCode(ProcessSession.await(task.ended), notices);
            }
            noteMounts(
                    api,
                    task.prepared.join(),
                    new RunSpec(variant == null ? target.service().at("Spec") : variant.spec()),
                    notices);
            OptionalInt code = detach ? leave(context, task) : attach(api, task, terminal);
            return code.isPresent() ? code.getAsInt() : exitCode(ProcessSession.await(task.ended), notices);
        }
    }

    /** Names the mounts in which a write does not have the effect that it has with Compose. */
    private static void noteMounts(ApiClient api, String container, RunSpec wanted, Consumer<String> notices)
            throws IOException {
        for (JsonView mount : wanted.mounts()) {
            if (!mount.flag("ReadOnly")
                    && mount.text("Source").isEmpty()
                    && mount.has("VolumeOptions", "Labels", SkepLabel.FILES.key())) {
                notices.accept(
                        mount.text("Target")
                                + " is this container's own copy of the project's files; what the command writes there is not kept");
            }
        }
        List<String> writable = wanted.mounts().stream()
                .filter(mount -> !mount.flag("ReadOnly"))
                .map(mount -> MountLabels.normalized(mount.text("Target")))
                .toList();
        if (writable.isEmpty()) {
            return;
        }
        for (JsonView mount : api.get("/containers/" + container + "/json").list("Mounts")) {
            if (!mount.flag("RW") && writable.contains(MountLabels.normalized(mount.text("Destination")))) {
                notices.accept(mount.text("Destination")
                        + " is read-only for this command, because it allows one writer, which is running; to write there, use skep exec, or stop the writer first, as in: skep stop "
                        + wanted.json().text("Name"));
            }
        }
    }

    /** Returns no code if the container does not start. */
    private static OptionalInt leave(CommandContext context, OneOffConnection task)
            throws IOException, InterruptedException {
        task.start();
        ProcessSession.await(CompletableFuture.anyOf(task.running, task.ended));
        if (!task.running.isDone() && !ProcessSession.await(task.ended).error().isEmpty()) {
            return OptionalInt.empty();
        }
        context.out().println(task.prepared.join());
        return OptionalInt.of(0);
    }

    private OptionalInt attach(ApiClient api, OneOffConnection task, @Nullable LocalTerminal terminal)
            throws IOException, InterruptedException {
        String path = "/containers/" + task.prepared.join();
        ApiRequest attach = ApiRequest.of("POST", path + "/attach?stream=1&stdin=1&stdout=1&stderr=1&detachKeys=none");
        try (ProcessSession session = new ProcessSession(api, path, UpgradedConnection.open(api, attach), terminal)) {
            CompletableFuture<OptionalInt> output = session.start(process.passesInput());
            var _ = task.running.thenRun(session::resize);
            task.start();
            ProcessSession.await(CompletableFuture.anyOf(output, task.ended));
            if (task.ended.isDone() && !ProcessSession.await(task.ended).error().isEmpty()) {
                // The output of a container that has not started, or whose node is lost, has no end.
                output = output.completeOnTimeout(OptionalInt.empty(), LAST_OUTPUT_SECONDS, TimeUnit.SECONDS);
            }
            return ProcessSession.await(output);
        }
    }

    private int exitCode(OneOffReport report, Consumer<String> notices) {
        int code = Objects.requireNonNullElse(report.exitCode(), 0);
        if (report.error().isEmpty()) {
            return code;
        }
        notices.accept(JsonFields.printable(UserErrorText.clean(report.error())));
        if (needsThisNode && report.state().equals("pending")) {
            notices.accept("the path of --volume ties the command to this node; run it on the service's node, or "
                    + AddedMounts.alternatives());
        }
        return Math.max(code, 1);
    }

    private List<String> splitEntrypoint() {
        try {
            // One empty word removes the image's entrypoint.
            return entrypoint == null ? List.of() : entrypoint.isBlank() ? List.of("") : CommandWords.split(entrypoint);
        } catch (IllegalArgumentException e) {
            throw new ParameterException(spec.commandLine(), "invalid --entrypoint: " + e.getMessage(), e);
        }
    }
}
