package io.skep.cli.stack;

import io.skep.apitypes.stack.DeploymentRoutes;
import io.skep.apitypes.stack.StackFiles;
import io.skep.apitypes.stack.StoredSource;
import io.skep.cli.command.CommandContext;
import io.skep.common.text.ControlCharacters;
import io.skep.compose.deploy.StackApi;
import io.skep.compose.export.StackExporter;
import java.io.IOException;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.Objects;
import java.util.concurrent.Callable;
import org.jspecify.annotations.Nullable;
import picocli.CommandLine.Command;
import picocli.CommandLine.Mixin;
import picocli.CommandLine.Option;

/** {@code skep stack fetch}: writes the stored files of a stack into a new directory. */
@Command(
        name = "fetch",
        description = {
            "Write a stack's Compose files and variables into a new directory.",
            "For a stack without stored files, it generates them from the services."
        },
        footer = {"skep stack fetch shop", "skep stack fetch shop --deployment 4 --output old-shop"},
        mixinStandardHelpOptions = true)
final class StackFetchCommand implements Callable<Integer> {
    private final CommandContext terminal;

    @Mixin
    private StackTarget target = new StackTarget();

    @Option(
            names = {"-o", "--output"},
            paramLabel = "DIR",
            description = "New or empty directory (default: the stack's name)")
    private @Nullable Path output;

    @Option(
            names = "--deployment",
            paramLabel = "N",
            description = "Number from skep stack history (default: the current one)")
    private @Nullable Long deployment;

    StackFetchCommand(CommandContext terminal) {
        this.terminal = terminal;
    }

    @Override
    public Integer call() throws IOException {
        String stack = target.name(terminal);
        List<String> warnings = new ArrayList<>();
        StackFiles files;
        try (StackApi api = target.connect()) {
            files = read(api, stack, warnings);
        }
        Path directory = output != null ? output : Path.of(stack);
        FetchedFiles fetched = new FetchedFiles(files);
        StackOutput out = new StackOutput(terminal);
        fetched.writeTo(directory).forEach(path -> out.print("Wrote " + path));
        warnings.addAll(fetched.warnings());
        warnings.forEach(warning -> terminal.err().println("WARNING: " + ControlCharacters.escape(warning)));
        out.print("To compare them with the stack, run in " + directory + ": " + fetched.diffCommand(stack));
        return 0;
    }

    private StackFiles read(StackApi api, String stack, List<String> warnings) throws IOException {
        StoredSource stored = api.call(
                DeploymentRoutes.SOURCE.at(stack).withQuery(new StoredSource.Query(Objects.toString(deployment, ""))));
        StackFiles files = stored.project();
        if (files != null && !files.files().isEmpty()) {
            stored.otherChanges()
                    .forEach(entry -> warnings.add("the files lack the changes of deployment " + entry.number() + ": "
                            + String.join("; ", entry.changes())));
            return files;
        } else if (deployment != null) {
            throw new IOException("stack " + stack + " has no stored files of deployment " + deployment
                    + "; choose another from: skep stack history " + stack);
        }
        warnings.add("stack " + stack
                + " has no stored files, so these are generated from its services, and may lack some settings");
        return StackExporter.export(api, stack);
    }
}
